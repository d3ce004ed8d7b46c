//! Lists that come in pages, read as streams.

use std::future::Future;
use std::pin::Pin;
use std::task::{Poll, ready};

use cosmrs::proto::cosmos::base::query::v1beta1::{PageRequest, PageResponse};
use futures::stream::{self, BoxStream, StreamExt};

use crate::ClientError;

/// Entries per page asked for where the caller decides.
pub(crate) const PAGE_SIZE: u64 = 100;

/// Entries that cw3 and cw4 give at once at most; by default it is a third of them.
pub(crate) const CW_PAGE: u32 = 30;

/// A full page of theirs with the key of the next. One that is shorter is the last.
pub(crate) fn cw_page<Item, Key>(items: Vec<Item>, key: impl Fn(&Item) -> Key) -> (Vec<Item>, Option<Key>) {
    let last = items.last().filter(|_| items.len() >= CW_PAGE as usize).map(key);
    (items, last)
}

/// Reads page after page. `fetch` gets the key to start from and returns a page with the key of the next one; an empty
/// page ends the stream whatever its key says, so a confused server cannot keep a reader busy for ever.
pub(crate) fn paged<'a, Item, Key, Fetch, Page>(fetch: Fetch) -> BoxStream<'a, Result<Item, ClientError>>
where
    Item: Send + 'a,
    Key: Send + 'a,
    Fetch: Fn(Option<Key>) -> Page + Send + 'a,
    Page: Future<Output = Result<(Vec<Item>, Option<Key>), ClientError>> + Send + 'a,
{
    // Polled directly: this is compiled for every list, and `try_unfold` generates more code.
    let mut buffered = Vec::<Item>::new().into_iter();
    let mut next: Option<Option<Key>> = Some(None);
    let mut request: Option<Pin<Box<Page>>> = None;
    stream::poll_fn(move |context| -> Poll<Option<Result<Item, ClientError>>> {
        loop {
            if let Some(item) = buffered.next() {
                return Poll::Ready(Some(Ok(item)));
            }
            if let Some(key) = next.take() {
                request = Some(Box::pin(fetch(key)));
            }
            let Some(pending) = &mut request else { return Poll::Ready(None) };
            let page = ready!(pending.as_mut().poll(context));
            request = None;
            let (items, key) = page?;
            if !items.is_empty() {
                next = key.map(Some);
            }
            buffered = items.into_iter();
        }
    })
    .boxed()
}

/// The chain's own form of paging: the page to ask for after `key`.
pub(crate) fn page_after(key: Option<Vec<u8>>) -> Option<PageRequest> {
    Some(PageRequest { key: key.unwrap_or_default(), limit: PAGE_SIZE, ..PageRequest::default() })
}

/// The key of the next page in an answer.
pub(crate) fn next_key(page: Option<PageResponse>) -> Option<Vec<u8>> {
    page.map(|page| page.next_key).filter(|key| !key.is_empty())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use futures::TryStreamExt;

    use super::paged;
    use crate::ClientError;

    async fn collect(pages: Vec<(Vec<u32>, Option<usize>)>) -> Vec<u32> {
        paged(|key: Option<usize>| {
            let page = pages[key.unwrap_or(0)].clone();
            async move { Ok(page) }
        })
        .try_collect()
        .await
        .unwrap()
    }

    #[tokio::test]
    async fn every_page_is_read_and_an_empty_one_ends_it() {
        assert_eq!(collect(vec![(vec![1, 2], Some(1)), (vec![3], None)]).await, [1, 2, 3]);
        // The contracts' way: a key on the last page, then an empty page.
        assert_eq!(collect(vec![(vec![1], Some(1)), (vec![2], Some(2)), (vec![], None)]).await, [1, 2]);
        assert_eq!(collect(vec![(vec![1], Some(1)), (vec![], Some(0))]).await, [1]);
    }

    #[tokio::test]
    async fn an_error_on_a_later_page_comes_after_the_earlier_items() {
        let mut items = paged(|key: Option<u32>| async move {
            match key {
                None => Ok((vec![7], Some(1))),
                Some(_) => Err(ClientError::answer("page", "broken")),
            }
        });
        assert_eq!(items.try_next().await.unwrap(), Some(7));
        assert!(items.try_next().await.is_err());
        assert_eq!(items.try_next().await.unwrap(), None);
    }
}
