//! A pool of SQLite connections whose every use has the deadline.

use futures::future::BoxFuture;
use futures::stream::{self, BoxStream};
use futures::{FutureExt as _, StreamExt as _};
use sqlx::pool::PoolConnection;
use sqlx::sqlite::{SqliteQueryResult, SqliteRow, SqliteStatement, SqliteTypeInfo};
use sqlx::{Describe, Either, Error, Execute, Executor, SqlStr, Sqlite, SqlitePool, Transaction};

use super::{TIMEOUT, within};

/// It runs queries as the pool in it does. Clones share the connections.
#[derive(Clone, Debug)]
pub struct Pool(SqlitePool);

impl Pool {
    /// Gives a pool the deadline.
    pub fn new(pool: SqlitePool) -> Self {
        Self(pool)
    }

    /// Runs several queries on one connection, under one deadline.
    ///
    /// # Errors
    /// Those of `work`, of the pool and of the deadline.
    pub fn with_connection<'a, T, E, F>(
        &'a self,
        work: impl FnOnce(PoolConnection<Sqlite>) -> F + Send + 'a,
    ) -> BoxFuture<'a, Result<T, E>>
    where
        T: Send + 'a,
        E: From<Error> + Send + 'a,
        F: Future<Output = Result<T, E>> + Send + 'a,
    {
        let pool = self.0.clone();
        limited(async move {
            let connection = pool.acquire().await?;
            work(connection).await
        })
    }

    /// The same in a transaction that holds the write lock. `work` has to commit it.
    ///
    /// # Errors
    /// As [`Self::with_connection`].
    pub fn with_transaction<'a, T, E, F>(
        &'a self,
        work: impl FnOnce(Transaction<'static, Sqlite>) -> F + Send + 'a,
    ) -> BoxFuture<'a, Result<T, E>>
    where
        T: Send + 'a,
        E: From<Error> + Send + 'a,
        F: Future<Output = Result<T, E>> + Send + 'a,
    {
        let pool = self.0.clone();
        limited(async move {
            let transaction = pool.begin_with("BEGIN IMMEDIATE").await?;
            work(transaction).await
        })
    }

    /// For migrations and copies, whose duration grows with the file.
    pub fn without_deadline(&self) -> &SqlitePool {
        &self.0
    }

    /// Closes the connections.
    pub async fn close(&self) {
        if let Err(error) = within(TIMEOUT, self.0.close()).await {
            tracing::warn!(%error, "the database was not closed cleanly");
        }
    }
}

fn limited<'a, T: Send + 'a, E: From<Error> + Send + 'a>(
    work: impl Future<Output = Result<T, E>> + Send + 'a,
) -> BoxFuture<'a, Result<T, E>> {
    within(TIMEOUT, work).map(|waited| waited.unwrap_or_else(|error| Err(E::from(Error::Io(error))))).boxed()
}

/// Each item has the deadline anew. The stream ends after a timeout.
fn each_limited<'a, T: Send + 'a>(items: BoxStream<'a, Result<T, Error>>) -> BoxStream<'a, Result<T, Error>> {
    let next = |items: Option<BoxStream<'a, Result<T, Error>>>| async move {
        match within(TIMEOUT, futures::StreamExt::into_future(items?)).await {
            Ok((item, rest)) => Some((item?, Some(rest))),
            Err(error) => Some((Err(Error::Io(error)), None)),
        }
    };
    stream::unfold(Some(items), next).boxed()
}

impl<'p> Executor<'p> for &'_ Pool {
    type Database = Sqlite;

    fn fetch_many<'e, 'q: 'e, E>(self, query: E) -> BoxStream<'e, Result<Either<SqliteQueryResult, SqliteRow>, Error>>
    where
        E: 'q + Execute<'q, Sqlite>,
    {
        each_limited(self.0.fetch_many(query))
    }

    fn fetch_optional<'e, 'q: 'e, E>(self, query: E) -> BoxFuture<'e, Result<Option<SqliteRow>, Error>>
    where
        E: 'q + Execute<'q, Sqlite>,
    {
        limited(self.0.fetch_optional(query))
    }

    fn prepare_with<'e>(
        self,
        sql: SqlStr,
        parameters: &'e [SqliteTypeInfo],
    ) -> BoxFuture<'e, Result<SqliteStatement, Error>>
    where
        'p: 'e,
    {
        limited(self.0.prepare_with(sql, parameters))
    }

    fn describe<'e>(self, sql: SqlStr) -> BoxFuture<'e, Result<Describe<Sqlite>, Error>>
    where
        'p: 'e,
    {
        limited(self.0.describe(sql))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn rows_that_stop_coming_end_with_an_error() {
        let rows = stream::iter([Ok(1), Ok(2)]).chain(stream::pending()).boxed();
        let rows: Vec<_> = each_limited(rows).collect().await;
        assert!(matches!(rows[..], [Ok(1), Ok(2), Err(Error::Io(_))]), "{rows:?}");
    }
}
