using System.Runtime.CompilerServices;

namespace Milena.Schemas.Rules;

/// <summary>
/// The types of a function's parameters, as in <c>s-nn?:s</c>. Built-in functions and lambdas use the same notation.
/// </summary>
/// <remarks>
/// Type symbols: s string, n number, b boolean, l null, a array, o object, f function, u any primitive, j any JSON
/// type, x any type. Internally, m is a missing value. <c>(sf)</c> is a choice of types, and <c>a&lt;n&gt;</c> an array
/// of numbers. The return type after the colon is ignored.
/// </remarks>
internal sealed class JsonataSignature
{
    private static readonly object Nothing = JsonataValues.Nothing;

    private readonly List<Parameter> _parameters = [];

    /// <param name="text">Without the angle brackets around it.</param>
    /// <exception cref="JsonataException">The signature is invalid.</exception>
    public JsonataSignature(string text)
    {
        for (var at = 0; at < text.Length && text[at] != ':'; at++)
        {
            var symbol = text[at];
            var start = at + 1;
            if (symbol is '(' or '<')
            {
                at = FindClosingBracket(text, at);
            }

            switch (symbol)
            {
                case '-' or '?' or '+' when _parameters.Count > 0:
                    _parameters[^1] = _parameters[^1] with { Options = _parameters[^1].Options + symbol };
                    break;
                case '<' when _parameters is [.., { Types: "a" or "f" } last]:
                    _parameters[^1] = last with
                    {
                        Items = last.Types == "a" && at > start ? ExpandTypeSymbol(text[start..at]) : null,
                    };
                    break;
                case '(' when !text[start..at].Contains('<', StringComparison.Ordinal):
                    _parameters.Add(new Parameter(text[start..at]));
                    break;
                default:
                    _parameters.Add(new Parameter(ExpandTypeSymbol(symbol.ToString())));
                    break;
            }
        }
    }

    public int Count => _parameters.Count;

    /// <summary>Finds the bracket that closes the one at <paramref name="start"/>.</summary>
    /// <exception cref="JsonataException">There is none.</exception>
    public static int FindClosingBracket(string text, int start)
    {
        var depth = 0;
        for (var at = start; at < text.Length; at++)
        {
            depth += text[at] switch { '(' or '<' => 1, ')' or '>' => -1, _ => 0 };
            if (depth == 0)
            {
                return at;
            }
        }

        throw new JsonataException("The expression is no JSONata: a signature has no end.");
    }

    /// <summary>
    /// Assigns the arguments to the parameters. An omitted argument becomes the context value or Nothing, and a single
    /// value for an array parameter is wrapped in an array.
    /// </summary>
    /// <returns>Null if the arguments do not fit.</returns>
    public List<object?>? BindArguments(IReadOnlyList<object?> given, object? context)
    {
        var counts = new int[Count];
        if (!TryDistributeArguments(given, counts, parameterIndex: 0, argumentIndex: 0))
        {
            return null;
        }

        var arguments = new List<object?>(Count);
        var next = 0;
        foreach (var (parameter, count) in _parameters.Zip(counts))
        {
            var takesContext = parameter.HasOption('-');
            if (count == 0 && !takesContext && next < given.Count)
            {
                // As in JSONata's own engine, later arguments shift left into the place of an omitted optional
                // argument.
                continue;
            }

            var valueIfOmitted = takesContext ? context : Nothing;
            for (var i = 0; i < Math.Max(count, 1); i++)
            {
                var value = valueIfOmitted;
                if (count > 0)
                {
                    value = given[next++];
                }
                var hasUnfitContext = count == 0 && value != Nothing && !parameter.Accepts(value);
                if (hasUnfitContext || !parameter.AcceptsItemsOf(value))
                {
                    return null;
                }

                var needsArrayWrapper = parameter.Types == "a" && GetTypeSymbol(value) is not ('a' or 'm');
                arguments.Add(needsArrayWrapper ? new JsonataList(isFound: false) { value } : value);
            }
        }

        return arguments;
    }

    private static string ExpandTypeSymbol(string type) => type[0] switch
    {
        'x' => "asnblof",
        'j' => "asnblo",
        'u' => "snbl",
        '(' => type,
        's' or 'n' or 'b' or 'l' or 'a' or 'o' or 'f' => type[..1],
        _ => throw new JsonataException($"The expression is no JSONata: '{type[0]}' is not expected in a signature."),
    };

    private static char GetTypeSymbol(object? value) => value switch
    {
        null => 'l',
        string => 's',
        bool => 'b',
        ValueMap => 'o',
        JsonataFunction => 'f',
        IReadOnlyList<object?> => 'a',
        _ => value == Nothing ? 'm' : 'n',
    };

    /// <summary>
    /// Finds how many arguments each parameter gets. Earlier parameters take as many as possible, with backtracking.
    /// </summary>
    private bool TryDistributeArguments(
        IReadOnlyList<object?> given, int[] counts, int parameterIndex, int argumentIndex)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (parameterIndex == Count)
        {
            return argumentIndex == given.Count;
        }

        var parameter = _parameters[parameterIndex];
        var count = 0;
        while (argumentIndex + count < given.Count
            && (count == 0 || parameter.HasOption('+'))
            && parameter.Accepts(given[argumentIndex + count]))
        {
            count++;
        }

        var minCount = parameter.HasOption('?') || parameter.HasOption('-') ? 0 : 1;
        for (; count >= minCount; count--)
        {
            counts[parameterIndex] = count;
            if (TryDistributeArguments(given, counts, parameterIndex + 1, argumentIndex + count))
            {
                return true;
            }

            RuleBudget.Spend();
        }

        return false;
    }

    /// <param name="Types">The letters of the types that the parameter accepts.</param>
    /// <param name="Options">
    /// '-' if the context value may replace the argument, '?' if it is optional, '+' if it may be repeated.
    /// </param>
    /// <param name="Items">The types of an array's items; null for any.</param>
    private sealed record Parameter(string Types, string Options = "", string? Items = null)
    {
        public bool HasOption(char option) => Options.Contains(option, StringComparison.Ordinal);

        /// <summary>
        /// A missing value is accepted for any type except a function, and any single value is accepted for an array.
        /// </summary>
        public bool Accepts(object? value) =>
            Types == "a"
            || (value == Nothing ? Types != "f" : Types.Contains(GetTypeSymbol(value), StringComparison.Ordinal));

        public bool AcceptsItemsOf(object? value)
        {
            if (Items is null)
            {
                return true;
            }

            RuleBudget.SpendOnShallow(value);
            return JsonataValues.ListOf(value)
                .All(item => Items.Contains(GetTypeSymbol(item), StringComparison.Ordinal));
        }
    }
}
