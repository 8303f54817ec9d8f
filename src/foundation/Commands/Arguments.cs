using System.CommandLine;
using System.CommandLine.Parsing;

namespace Milena.Commands;

/// <summary>The parsed arguments after a command: the values of its options, and its positional words.</summary>
public sealed class Arguments
{
    private const string DefaultAdvice = "Try --help behind the command";

    private readonly ParseResult _parsed;
    private readonly string _advice;

    /// <param name="options">New instances, because the parser binds an option to its command.</param>
    /// <param name="advice">The last sentence of error messages.</param>
    /// <exception cref="CommandException">An option is unknown, or lacks its value.</exception>
    public Arguments(IReadOnlyList<string> arguments, IReadOnlyList<Option> options, string advice = DefaultAdvice)
    {
        _advice = advice;
        var words = new Argument<string[]>("words");
        var command = new Command("milena") { words };
        foreach (var option in options)
        {
            command.Add(option);
        }

        // The parser skips a first word that is the command's name, so that word must not be the user's.
        _parsed = command.Parse([command.Name, .. CheckAttachedValues(arguments, options)], Parsing);
        Words = GetValues(_parsed.GetResult(words));
        ThrowIfOptionIsUnknown(options.SelectMany(ListNames));
        ThrowIfValueIsMissing();
    }

    /// <summary>A value that begins with <c>@</c> stays text, and <c>-ab</c> is one option.</summary>
    public static ParserConfiguration Parsing { get; } = new()
    {
        ResponseFileTokenReplacer = null,
        EnablePosixBundling = false,
    };

    /// <summary>The positional words, which belong to no option.</summary>
    public IReadOnlyList<string> Words { get; }

    /// <summary>The options that have values, in the order and under the names that the user has typed.</summary>
    public IEnumerable<(string Option, string Value)> InOrder =>
        _parsed.Tokens.Zip(_parsed.Tokens.Skip(1))
            .Where(pair => pair.First.Type == TokenType.Option && pair.Second.Type == TokenType.Argument)
            .Select(pair => (pair.First.Value, pair.Second.Value));

    /// <summary>Whether an option is given.</summary>
    public bool Has(string option) => FindResult(option) is not null;

    /// <summary>All values of an option that may be given several times.</summary>
    public IReadOnlyList<string> All(string option) => GetValues(FindResult(option));

    /// <summary>The last value of an option; null where it is not given.</summary>
    public string? Find(string option) => All(option).LastOrDefault();

    /// <exception cref="CommandException">The option is missing or empty.</exception>
    public string Get(string option)
    {
        if (Find(option) is not { Length: > 0 } value)
        {
            throw new CommandException($"The option {option} is missing.");
        }

        return value;
    }

    /// <summary>Verifies that no positional arguments were given.</summary>
    /// <exception cref="CommandException">There is a positional argument.</exception>
    public void NoWords()
    {
        if (Words.Count > 0)
        {
            throw new CommandException($"'{Words[0]}' is not expected. {_advice}");
        }
    }

    /// <summary>The single positional word of a command.</summary>
    /// <param name="what">The word's name in error messages.</param>
    /// <exception cref="CommandException">There is none, or more than one.</exception>
    public string TheWord(string what) => Words switch
    {
        [var word] => word,
        [] => throw new CommandException($"{what} is missing. {_advice}"),
        _ => throw new CommandException($"One {what} is expected, not {Words.Count}: {string.Join(' ', Words)}"),
    };

    /// <summary>
    /// Prepares arguments for the parser. It would take the argument after <c>--join=</c> as the value, and
    /// <c>--yes=no</c> as the flag and a positional word.
    /// </summary>
    /// <exception cref="CommandException">A flag has a value that it does not take.</exception>
    public static List<string> CheckAttachedValues(IReadOnlyList<string> arguments, IEnumerable<Option> options)
    {
        var beforeDoubleDash = arguments.TakeWhile(argument => argument != "--").ToList();
        return [.. beforeDoubleDash.SelectMany(Prepare), .. arguments.Skip(beforeDoubleDash.Count)];

        string[] Prepare(string argument)
        {
            if (argument.Split(['=', ':'], 2) is not [var name, var value]
                || options.FirstOrDefault(option => ListNames(option).Contains(name)) is not { } option)
            {
                return [argument];
            }

            var takesValue = option.ValueType != typeof(bool)
                || (option.Arity.MaximumNumberOfValues > 0 && bool.TryParse(value, out _));
            if (!takesValue)
            {
                throw new CommandException($"The option {name} takes no value. Give it alone, or leave it out.");
            }

            return value.Length == 0 ? [name, ""] : [argument];
        }
    }

    /// <summary>Finds an unknown option, which the parser has taken for a positional word.</summary>
    /// <param name="words">The positional words, in their order.</param>
    /// <returns>Its name; null if there is none.</returns>
    public static string? FindUnknownOption(ParseResult parsed, IEnumerable<string> words)
    {
        var wordsAfterDoubleDash = parsed.Tokens.SkipWhile(token => token.Type != TokenType.DoubleDash).Skip(1);
        return words.SkipLast(wordsAfterDoubleDash.Count()).FirstOrDefault(word => word is ['-', _, ..])?.Split('=')[0];
    }

    private static IEnumerable<string> ListNames(Option option) => option.Aliases.Append(option.Name);

    private static List<string> GetValues(SymbolResult? result) =>
        result is null ? [] : [.. result.Tokens.Select(token => token.Value)];

    private IEnumerable<OptionResult> GivenOptions =>
        _parsed.CommandResult.Children.OfType<OptionResult>().Where(result => !result.Implicit);

    private OptionResult? FindResult(string option) =>
        GivenOptions.FirstOrDefault(result => result.Option.Name == option);

    private void ThrowIfOptionIsUnknown(IEnumerable<string> names)
    {
        if (FindUnknownOption(_parsed, Words) is { } name)
        {
            throw new CommandException($"Unknown option '{name}'.{Hints.For(name, [.. names, "--help"])} {_advice}");
        }
    }

    /// <summary>The parser's own check is satisfied if a repeated option has one value.</summary>
    private void ThrowIfValueIsMissing()
    {
        foreach (var given in GivenOptions)
        {
            if (given.Tokens.Count < given.IdentifierTokenCount * given.Option.Arity.MinimumNumberOfValues)
            {
                throw new CommandException($"The option {given.Option.Name} needs a value. {_advice}");
            }
        }
    }
}
