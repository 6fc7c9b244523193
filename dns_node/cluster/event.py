"""An event that any number of listeners can subscribe to."""

from collections.abc import Callable


class Event[**Arguments]:
    """A list of listeners that are called when the event is emitted.

    Use an event where listeners are optional, or are created after its source. A callback that the
    source needs in order to work should be a constructor argument instead.
    """

    def __init__(self) -> None:
        self._listeners: tuple[Callable[Arguments, object], ...] = ()

    def add_listener(self, listener: Callable[Arguments, object]) -> None:
        """Call *listener* for each later occurrence, after the listeners that were added before."""
        self._listeners += (listener,)

    def emit(self, *arguments: Arguments.args, **named: Arguments.kwargs) -> None:
        """Call all listeners.  An exception in one of them propagates to the caller."""
        for listener in self._listeners:
            listener(*arguments, **named)
