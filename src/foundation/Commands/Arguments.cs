namespace Milena.Commands;

/// <summary>The arguments after a command, split into options with their values and positional words.</summary>
public sealed class Arguments
{
    private readonly List<KeyValuePair<string, string>> _options = [];
    private readonly List<string> _words = [];

    /// <param name="options">
    /// The options that the command knows, such as <c>--subject</c>. Each takes a value, as the next word or after an
    /// equals sign.
    /// </param>
    /// <exception cref="CommandException">An option is unknown, or lacks its value.</exception>
    public Arguments(IReadOnlyList<string> arguments, params string[] options)
        : this(arguments, options, flags: [])
    {
    }

    /// <inheritdoc cref="Arguments(IReadOnlyList{string}, string[])"/>
    /// <param name="flags">The options that take no value.</param>
    public Arguments(IReadOnlyList<string> arguments, string[] options, string[] flags)
    {
        for (var index = 0; index < arguments.Count; index++)
        {
            var argument = arguments[index];
            if (!argument.StartsWith('-') || argument == "-")
            {
                _words.Add(argument);
                continue;
            }

            if (flags.Contains(argument))
            {
                _options.Add(new(argument, ""));
                continue;
            }

            var equalsIndex = argument.IndexOf('=');
            var name = equalsIndex < 0 ? argument : argument[..equalsIndex];
            if (!options.Contains(name))
            {
                throw new CommandException(
                    $"Unknown option '{name}'.{Hints.For(name, [.. options, .. flags, "--help"])} Try --help behind the command");
            }

            if (equalsIndex >= 0)
            {
                _options.Add(new(name, argument[(equalsIndex + 1)..]));
                continue;
            }

            index++;
            if (index >= arguments.Count)
            {
                throw new CommandException($"The option {name} needs a value.");
            }

            _options.Add(new(name, arguments[index]));
        }
    }

    /// <summary>The positional words, which belong to no option.</summary>
    public IReadOnlyList<string> Words => _words;

    /// <summary>All values of an option that may be given several times.</summary>
    public IReadOnlyList<string> All(string option) =>
        [.. _options.Where(pair => pair.Key == option).Select(pair => pair.Value)];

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
        if (_words.Count > 0)
        {
            throw new CommandException($"'{_words[0]}' is not expected. Try --help behind the command");
        }
    }

    /// <summary>The single positional word of a command.</summary>
    /// <param name="what">The word's name in error messages.</param>
    /// <exception cref="CommandException">There is none, or more than one.</exception>
    public string TheWord(string what) => _words switch
    {
        [var word] => word,
        [] => throw new CommandException($"{what} is missing. Try --help behind the command"),
        _ => throw new CommandException($"One {what} is expected, not {_words.Count}: {string.Join(' ', _words)}"),
    };
}
