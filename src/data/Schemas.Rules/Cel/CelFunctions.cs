using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Milena.Patterns;

namespace Milena.Schemas.Rules;

/// <summary>
/// The functions of CEL. Each can be called as a function or as a method: <c>size(a)</c>, <c>a.size()</c>.
/// </summary>
internal static class CelFunctions
{
    private const int MaxCachedPatterns = 1000;
    private const int MaxCachedLength = 10_000;

    private const double TwoToThe63 = 9223372036854775808.0;
    private const double TwoToThe64 = 18446744073709551616.0;

    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);
    private static readonly ConcurrentDictionary<string, RegularExpression> PatternCache = new();

    /// <summary>Each function takes the array of its arguments, and returns null if no overload accepts them.</summary>
    private static readonly Dictionary<string, Func<object?[], object?>> CoreFunctions = new()
    {
        ["size"] = static a => a switch
        {
            [string text] => CelStrings.CountCodePoints(text),
            [byte[] bytes] => (long)bytes.Length,
            [ValueMap map] => (long)map.Count,
            [IReadOnlyList<object?> list] => (long)list.Count,
            _ => null,
        },
        ["type"] = static a => a is [var value] ? CelType.Of(value) : null,
        ["contains"] = static a =>
            a is [string text, string part] ? text.Contains(part, StringComparison.Ordinal) : null,
        ["startsWith"] = static a =>
            a is [string text, string part] ? text.StartsWith(part, StringComparison.Ordinal) : null,
        ["endsWith"] = static a =>
            a is [string text, string part] ? text.EndsWith(part, StringComparison.Ordinal) : null,
        ["matches"] = static a =>
            a is [string text, string pattern] ? GetOrCompilePattern(pattern).IsMatch(text) : null,
        ["bool"] = static a => a switch
        {
            [bool] => a[0],
            ["true" or "True" or "TRUE" or "t" or "1"] => true,
            ["false" or "False" or "FALSE" or "f" or "0"] => false,
            _ => null,
        },
        ["int"] = static a => a switch
        {
            [long] => a[0],
            [ulong number] => checked((long)number),
            [double number] when Math.Abs(number) < TwoToThe63 => (long)number,
            [string text]
                when long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) =>
                    number,
            [DateTimeOffset time] => time.ToUnixTimeSeconds(),
            _ => null,
        },
        ["uint"] = static a => a switch
        {
            [ulong] => a[0],
            [long number] => checked((ulong)number),
            [double number] when number is > -1 and < TwoToThe64 => (ulong)number,
            [string text] when ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) =>
                number,
            _ => null,
        },
        ["double"] = static a => a switch
        {
            [double] => a[0],
            [long number] => (double)number,
            [ulong number] => (double)number,
            [string text]
                when double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) => number,
            _ => null,
        },
        ["string"] = static a => a switch
        {
            [string] => a[0],
            [bool value] => value ? "true" : "false",
            [long or ulong or double] => Convert.ToString(a[0], CultureInfo.InvariantCulture),
            [byte[] bytes] => Utf8.GetString(bytes),
            [DateTimeOffset time] => CelTimes.TextOf(time),
            [TimeSpan duration] => CelTimes.TextOf(duration),
            _ => null,
        },
        ["bytes"] = static a => a switch
        {
            [byte[]] => a[0],
            [string text] => Utf8.GetBytes(text),
            _ => null,
        },
    };

    private static readonly Dictionary<string, Func<object?[], object?>> FunctionsByName =
        new[] { CoreFunctions, CelStrings.Functions, CelTimes.Functions, CelFormats.Functions }.SelectMany(
            functions => functions).ToDictionary();

    /// <param name="arguments">For a method call, the receiver is the first argument.</param>
    /// <exception cref="CelException">There is no such function.</exception>
    public static CelNode Call(string name, IReadOnlyList<CelNode> arguments)
    {
        if (name == "dyn" && arguments is [var operand])
        {
            return new CelNode(operand.Evaluate);
        }

        var function = FunctionsByName.GetValueOrDefault(name)
            ?? throw new CelException($"There is no function '{name}'.");
        return new CelNode(scope =>
        {
            var values = new object?[arguments.Count];
            for (var i = 0; i < values.Length; i++)
            {
                values[i] = arguments[i].Evaluate(scope);
                if (name != "size" || values[i] is string)
                {
                    // The size of a list or map costs no budget, because it takes constant time and may be evaluated
                    // for each item.
                    RuleBudget.SpendOn(values[i]);
                }
            }

            try
            {
                // A function returns null only if it does not accept its arguments.
                return function(values) ?? throw CelOperators.NoOverload(name, values);
            }
            catch (Exception e) when (e is ArithmeticException or ArgumentException or RegexMatchTimeoutException)
            {
                throw new CelException($"'{name}' has no value here: {e.Message}", e);
            }
        });
    }

    private static RegularExpression GetOrCompilePattern(string pattern)
    {
        RuleBudget.CheckTime();
        if (PatternCache.TryGetValue(pattern, out var regex))
        {
            return regex;
        }

        try
        {
            regex = new RegularExpression(pattern, RegexDialect.Re2);
        }
        catch (FormatException e)
        {
            throw new CelException(e.Message, e);
        }

        if (PatternCache.Count >= MaxCachedPatterns)
        {
            // Clear the full cache. Patterns may come from the data, and must not permanently displace those of other
            // rules.
            PatternCache.Clear();
        }

        return pattern.Length <= MaxCachedLength ? PatternCache.GetOrAdd(pattern, regex) : regex;
    }
}
