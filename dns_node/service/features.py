"""The plugin mechanism: how the node discovers and instantiates its features.

A feature is a list of *parts*, which are modules and classes. Decorators such as `action` and
`task` attach *declarations* to their functions and methods. The rest of the node only asks for all
declarations of one kind, and knows nothing about individual features.
"""

import functools
import inspect
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from types import MethodType, ModuleType
from typing import Any, Final, cast

Part = ModuleType | type

_DECLARATIONS: Final = "declarations"


@dataclass(frozen=True, slots=True)
class Feature:
    """A named feature; *parts* are the modules and classes that define its actions, tasks, etc."""

    name: str
    parts: tuple[Part, ...]


def declare[Function: Callable[..., Any]](declaration: object) -> Callable[[Function], Function]:
    """Return a decorator that adds *declaration* to a function or a method."""

    def decorate(function: Function) -> Function:
        setattr(function, _DECLARATIONS, (*getattr(function, _DECLARATIONS, ()), declaration))
        return function

    return decorate


def declarations[Declaration](
    features: Iterable[Feature], kind: type[Declaration]
) -> Iterator[tuple[Declaration, Callable[..., Any], Part]]:
    """Find the functions of *features* that are decorated with a declaration of type *kind*. Yield
    (declaration, unbound function, its module or class), in source order."""
    for part in (part for feature in features for part in feature.parts):
        module = part.__module__ if isinstance(part, type) else part.__name__
        for function in vars(part).values():
            if inspect.isfunction(function) and function.__module__ == module:
                for declaration in getattr(function, _DECLARATIONS, ()):
                    if isinstance(declaration, kind):
                        yield declaration, function, part


class Features:
    """The features of one running node, with dependency injection for their parts.

    Each class among the parts is instantiated once, on first use. A constructor parameter receives
    the entry of *services* with the same name, or else the part named by its type annotation. A
    parameter called ``features`` receives this object.
    """

    def __init__(self, features: Sequence[Feature], **services: object):
        self.listed = features
        self._services = {**services, "features": self}
        self._classes = [part for each in features for part in each.parts if isinstance(part, type)]
        self._built: dict[type, Any] = {}

    def build_all(self) -> None:
        """Instantiate the classes of all features now, in the order in which they are listed."""
        for part in self._classes:
            self.get(part)

    def get[Built](self, part: type[Built]) -> Built:
        """Return the instance of the class *part*."""
        if part not in self._built:
            parameters = inspect.signature(part, eval_str=True).parameters.values()
            arguments = {
                each.name: self._services[each.name]
                if each.name in self._services
                else self.get(each.annotation)
                for each in parameters
                if self._can_supply(part, each)
            }
            self._built[part] = part(**arguments)
        built: Built = self._built[part]
        return built

    def _can_supply(self, part: type, parameter: inspect.Parameter) -> bool:
        if parameter.name in self._services or parameter.annotation in self._classes:
            return True
        if parameter.default is parameter.empty:
            raise TypeError(
                f"{part.__name__} needs {parameter.name}, which is neither a service of the node "
                "nor a part of a listed feature."
            )
        return False

    def find[Declaration](
        self, kind: type[Declaration]
    ) -> list[tuple[Declaration, Callable[..., Any]]]:
        """Return (declaration, callable) for each function or method decorated with a *kind*."""
        return [
            (declaration, self._bind(function, part) if isinstance(part, type) else function)
            for declaration, function, part in declarations(self.listed, kind)
        ]

    def methods[Declaration](self, kind: type[Declaration]) -> list[tuple[Declaration, MethodType]]:
        """Like `find`, but for methods only, and their classes are instantiated immediately."""
        return [
            (declaration, MethodType(function, self.get(cast(type, part))))
            for declaration, function, part in declarations(self.listed, kind)
        ]

    def _bind(self, method: Callable[..., Any], part: type) -> Callable[..., Any]:
        @functools.wraps(method)
        def bound(*arguments: Any, **named: Any) -> Any:
            return method(self.get(part), *arguments, **named)

        return bound
