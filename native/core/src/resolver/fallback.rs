//! The reasons for which the core leaves a question to Python.

/// Why a question falls back. Each reason is a label of the metric `recursion_fallbacks_total`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fallback {
    /// The question has an unusual type, class or name.
    Question,
    /// The question meets an unusual policy rule.
    Policy,
    /// An alias or a name server is in one of our own zones.
    OwnZone,
    /// A server is slow, or does not reply.
    Timeout,
    /// A server is lame or reports an error, or no server is usable.
    Server,
    /// A response is truncated, malformed, suspicious or of an unusual kind.
    Response,
    /// A response is bogus, or needs an unusual kind of validation.
    Validation,
    /// The question has failed recently.
    CachedFailure,
    /// The question would exceed a limit.
    Limit,
    /// Python is already resolving the name.
    InProgress,
    /// The shared cache has to be asked first.
    SharedCache,
    /// The core has a bug.
    Fault,
}

impl Fallback {
    /// Return the label in the metric.
    pub fn label(self) -> &'static str {
        match self {
            Self::Question => "question",
            Self::Policy => "policy",
            Self::OwnZone => "own_zone",
            Self::Timeout => "timeout",
            Self::Server => "server",
            Self::Response => "response",
            Self::Validation => "validation",
            Self::CachedFailure => "cached_failure",
            Self::Limit => "limit",
            Self::InProgress => "in_progress",
            Self::SharedCache => "shared_cache",
            Self::Fault => "fault",
        }
    }
}

/// The result of a step that may fall back.
pub type Result<T> = std::result::Result<T, Fallback>;
