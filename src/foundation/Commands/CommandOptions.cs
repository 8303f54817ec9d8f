using System.CommandLine;

namespace Milena.Commands;

/// <summary>Creates the options of an <see cref="ICommand"/>. Each of them may be repeated.</summary>
public static class CommandOptions
{
    /// <summary>An option that takes a value, as the next word or after an equals sign.</summary>
    public static Option WithValue(string name, params string[] aliases) =>
        new Option<string[]>(name, aliases) { Arity = ArgumentArity.OneOrMore };

    /// <summary>Options that take a value, and have no aliases.</summary>
    public static IReadOnlyList<Option> WithValues(params IEnumerable<string> names) =>
        [.. names.Select(name => WithValue(name))];

    public static Option Flag(string name, params string[] aliases) =>
        new Option<bool>(name, aliases) { Arity = ArgumentArity.Zero };
}
