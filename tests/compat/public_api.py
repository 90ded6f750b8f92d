"""Lists the public declarations of an installed include folder, one per line.

    public_api.py PREFIX/include/cordwood

A line is `#include PATH` for a header, or `NAME: TYPE` for a declaration, with the type as the header spells it.
Default arguments appear as the number of required arguments, and enumerators with their values. Run it with the
system's Python, which has the package python3-clang-19.
"""

import functools
import re
import sys
from pathlib import Path

from clang.cindex import AccessSpecifier, CursorKind, Diagnostic, Index, TokenKind, TranslationUnit, TypeKind

RECORDS = {CursorKind.STRUCT_DECL, CursorKind.CLASS_DECL, CursorKind.CLASS_TEMPLATE, CursorKind.ENUM_DECL}
FUNCTIONS = {CursorKind.FUNCTION_DECL, CursorKind.CXX_METHOD, CursorKind.CONSTRUCTOR, CursorKind.CONVERSION_FUNCTION}
VARIABLES = {CursorKind.FIELD_DECL, CursorKind.VAR_DECL}
ALIASES = {CursorKind.TYPE_ALIAS_DECL, CursorKind.TYPEDEF_DECL}
TEMPLATES = {CursorKind.FUNCTION_TEMPLATE, CursorKind.TYPE_ALIAS_TEMPLATE_DECL, CursorKind.CONCEPT_DECL}


def is_internal(header):
    return header.endswith("_impl.h") or header.startswith("broker/handlers/") or "/detail/" in f"/{header}"


@functools.cache
def is_public_file(name, folder):
    return not is_internal(str(Path(name).relative_to(folder)))


def has_default(parameter):
    return any(token.kind == TokenKind.PUNCTUATION and token.spelling == "=" for token in parameter.get_tokens())


def function_type(cursor):
    """Returns the type without the parts that clang has deduced, which depend on the standard library's version."""
    spelling = cursor.type.spelling
    if cursor.is_default_method() and not any(token.spelling == "noexcept" for token in cursor.get_tokens()):
        return re.sub(r" noexcept(\(false\))?$", "", spelling)
    if cursor.result_type.kind == TypeKind.AUTO:
        return "auto " + spelling.removeprefix(cursor.result_type.spelling).lstrip()
    return spelling


def describe(cursor):
    """Returns the part of a declaration that programs depend on, or None if it declares nothing of interest."""
    if cursor.kind in FUNCTIONS:
        required = sum(not has_default(parameter) for parameter in cursor.get_arguments())
        return f"{function_type(cursor)} requires {required}" + (" pure" if cursor.is_pure_virtual_method() else "")
    if cursor.kind in VARIABLES:
        return cursor.type.spelling
    if cursor.kind in ALIASES:
        return cursor.underlying_typedef_type.spelling
    if cursor.kind == CursorKind.ENUM_CONSTANT_DECL:
        return str(cursor.enum_value)
    if cursor.kind in TEMPLATES:
        return "template"
    return "type" if cursor.kind in RECORDS and cursor.is_definition() else None


def aliased_struct(cursor, folder):
    """Returns the struct of ours that an alias names, or None. To a program, such an alias is as good as the struct."""
    if cursor.kind not in ALIASES:
        return None
    target = cursor.underlying_typedef_type.get_canonical().get_declaration()
    if target.kind != CursorKind.STRUCT_DECL or "<" in target.displayname or target == cursor.semantic_parent:
        return None
    return target if Path(target.location.file.name).is_relative_to(folder) else None


def declarations(parent, prefix, folder):
    for cursor in parent.get_children():
        if not cursor.kind.is_declaration() and cursor.kind not in TEMPLATES:
            continue
        is_defined_out_of_class = parent.kind == CursorKind.NAMESPACE and cursor.semantic_parent.kind != parent.kind
        if cursor.access_specifier == AccessSpecifier.PRIVATE or is_defined_out_of_class:
            continue
        if not is_public_file(cursor.location.file.name, folder) or cursor.is_anonymous():
            continue
        # A template's members are listed by name only: its parameters may be renamed, or gain defaults.
        in_template = "<" in parent.displayname
        name = prefix + (cursor.spelling if cursor.spelling.startswith("operator") else cursor.spelling.split("<")[0])
        if (description := describe(cursor)) is not None:
            yield f"{name}: {'member' if in_template else description}"
        if (struct := aliased_struct(cursor, folder)) is not None:
            yield f"{name}: type"
            yield from declarations(struct, name + "::", folder)
        if cursor.kind in RECORDS or (cursor.kind == CursorKind.NAMESPACE and not name.endswith("detail")):
            yield from declarations(cursor, name + "::", folder)


def public_api(folder):
    headers = sorted(str(path.relative_to(folder)) for path in folder.rglob("*.h"))
    includes = [f"#include <{header}>" for header in headers if not is_internal(header)]
    unit = Index.create().parse(
        "all.cc",
        ["-std=gnu++23", "-w", f"-I{folder}"],
        [("all.cc", "\n".join(includes))],
        TranslationUnit.PARSE_SKIP_FUNCTION_BODIES,
    )
    if errors := [str(found) for found in unit.diagnostics if found.severity >= Diagnostic.Error]:
        sys.exit("\n".join(errors))
    lines = set()
    for cursor in unit.cursor.get_children():
        if cursor.kind == CursorKind.NAMESPACE and cursor.spelling == "cordwood":
            lines.update(declarations(cursor, "", folder))
    return includes + sorted(lines)


if __name__ == "__main__":
    print("\n".join(public_api(Path(sys.argv[1]).resolve())))
