//! Released error types contain the error of sqlx 0.8, and programs match on it. This converts the errors of the sqlx that we use.

use std::borrow::Cow;
use std::error::Error as StdError;
use std::{fmt, io};

use sqlx::Error;
use sqlx::error::{DatabaseError, ErrorKind};
use sqlx_core_08::error as released;
/// `sqlx::Error` of version 0.8.
pub use sqlx_core_08::error::Error as ReleasedError;

/// Keeps the variant, the text, the cause and the database's code.
pub fn released_error(error: Error) -> ReleasedError {
    match error {
        Error::AnyDriverError(cause) => ReleasedError::AnyDriverError(cause),
        Error::BeginFailed => ReleasedError::BeginFailed,
        Error::ColumnDecode { index, source } => ReleasedError::ColumnDecode { index, source },
        Error::ColumnIndexOutOfBounds { index, len } => ReleasedError::ColumnIndexOutOfBounds { index, len },
        Error::ColumnNotFound(name) => ReleasedError::ColumnNotFound(name),
        Error::Configuration(cause) => ReleasedError::Configuration(cause),
        Error::Database(cause) => ReleasedError::Database(Box::new(Adapter(cause))),
        Error::Decode(cause) => ReleasedError::Decode(cause),
        Error::Encode(cause) => ReleasedError::Encode(cause),
        Error::InvalidArgument(text) => ReleasedError::InvalidArgument(text),
        Error::InvalidSavePointStatement => ReleasedError::InvalidSavePointStatement,
        Error::Io(cause) => ReleasedError::Io(cause),
        Error::PoolClosed => ReleasedError::PoolClosed,
        Error::PoolTimedOut => ReleasedError::PoolTimedOut,
        Error::Protocol(text) => ReleasedError::Protocol(text),
        Error::RowNotFound => ReleasedError::RowNotFound,
        Error::Tls(cause) => ReleasedError::Tls(cause),
        Error::TypeNotFound { type_name } => ReleasedError::TypeNotFound { type_name },
        Error::WorkerCrashed => ReleasedError::WorkerCrashed,
        // Migrations, which the stores with such error types do not use, and variants of later versions.
        other => ReleasedError::Io(io::Error::other(other)),
    }
}

struct Adapter(Box<dyn DatabaseError>);

impl fmt::Debug for Adapter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0, f)
    }
}

impl fmt::Display for Adapter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

impl StdError for Adapter {}

impl released::DatabaseError for Adapter {
    fn message(&self) -> &str {
        self.0.message()
    }

    fn code(&self) -> Option<Cow<'_, str>> {
        self.0.code()
    }

    fn kind(&self) -> released::ErrorKind {
        match self.0.kind() {
            ErrorKind::CheckViolation => released::ErrorKind::CheckViolation,
            ErrorKind::ForeignKeyViolation => released::ErrorKind::ForeignKeyViolation,
            ErrorKind::NotNullViolation => released::ErrorKind::NotNullViolation,
            ErrorKind::UniqueViolation => released::ErrorKind::UniqueViolation,
            _ => released::ErrorKind::Other,
        }
    }

    fn as_error(&self) -> &(dyn StdError + Send + Sync + 'static) {
        self.0.as_error()
    }

    fn as_error_mut(&mut self) -> &mut (dyn StdError + Send + Sync + 'static) {
        self.0.as_error_mut()
    }

    fn into_error(self: Box<Self>) -> Box<dyn StdError + Send + Sync + 'static> {
        self.0.into_error()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use sqlx::{Connection as _, SqliteConnection};

    use super::*;

    #[tokio::test]
    async fn an_error_of_sqlite_keeps_its_text_code_and_kind() {
        let mut connection = SqliteConnection::connect("sqlite::memory:").await.unwrap();
        let tables = "CREATE TABLE parent (id INTEGER PRIMARY KEY); INSERT INTO parent VALUES (1);
            CREATE TABLE child (parent INTEGER NOT NULL REFERENCES parent CHECK (parent > 0))";
        sqlx::raw_sql(tables).execute(&mut connection).await.unwrap();
        for (statement, code, kind) in [
            ("INSERT INTO parent VALUES (1)", "1555", released::ErrorKind::UniqueViolation),
            ("INSERT INTO child VALUES (2)", "787", released::ErrorKind::ForeignKeyViolation),
            ("INSERT INTO child VALUES (NULL)", "1299", released::ErrorKind::NotNullViolation),
            ("INSERT INTO child VALUES (0)", "275", released::ErrorKind::CheckViolation),
            ("SELECT * FROM missing", "1", released::ErrorKind::Other),
        ] {
            let error = sqlx::query(statement).execute(&mut connection).await.unwrap_err();
            let text = error.to_string();
            let converted = released_error(error);
            let cause = converted.as_database_error().unwrap();
            assert_eq!(converted.to_string(), text);
            assert_eq!((cause.code().unwrap().as_ref(), cause.kind()), (code, kind));
            assert!(cause.as_error().is::<sqlx::sqlite::SqliteError>());
        }
    }

    #[test]
    fn other_errors_keep_their_variant_and_cause() {
        let timeout = released_error(Error::Io(io::ErrorKind::TimedOut.into()));
        assert!(matches!(timeout, ReleasedError::Io(cause) if cause.kind() == io::ErrorKind::TimedOut));
        let damaged = released_error(Error::ColumnDecode { index: "used".into(), source: Box::new(fmt::Error) });
        assert!(
            matches!(damaged, ReleasedError::ColumnDecode { index, source } if index == "used" && source.is::<fmt::Error>())
        );
        assert!(matches!(released_error(Error::PoolClosed), ReleasedError::PoolClosed));
    }
}
