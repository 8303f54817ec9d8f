using System.Globalization;
using System.Text.RegularExpressions;
using Fare;

namespace Milena.Connectors.Files;

/// <summary>Generates strings, optionally matching a regular expression.</summary>
internal sealed partial class SampleText
{
    private const int MaxRepeats = 1000;
    private const string Letters = "abcdefghijklmnopqrstuvwxyz";

    private readonly Chance _forwardingRandom = new();

    public Func<long, Random, string> CreateGenerator(SampleArguments arguments)
    {
        var prefix = arguments.GetText("prefix");
        var suffix = arguments.GetText("suffix");
        var generate = ChooseGenerator(arguments);
        if (prefix.Length == 0 && suffix.Length == 0)
        {
            return generate;
        }

        return (number, random) => $"{prefix}{generate(number, random)}{suffix}";
    }

    private Func<long, Random, string> ChooseGenerator(SampleArguments arguments)
    {
        if (arguments.FindIteration() is { } iterate)
        {
            return (number, _) => iterate(number).ToString(CultureInfo.InvariantCulture);
        }

        if (arguments.Find("regex") is { } regex)
        {
            return CreateRegexGenerator(regex.GetString()!);
        }

        return CreateLettersGenerator(arguments.GetLengthRange());
    }

    private static Func<long, Random, string> CreateLettersGenerator((int Least, int Greatest) length) => (_, random) =>
        random.Letters(Letters, random.Next(length.Least, length.Greatest));

    private Func<long, Random, string> CreateRegexGenerator(string regex)
    {
        // A count with more than four digits is over the limit, and is not parsed because it could overflow.
        if (Repeats().Matches(regex)
            .Any(match =>
                match.ValueSpan.Length > 4 || int.Parse(match.ValueSpan, CultureInfo.InvariantCulture) > MaxRepeats))
        {
            throw new FormatException($"The expression '{regex}' repeats something more than {MaxRepeats} times");
        }

        Xeger generator;
        try
        {
            generator = new Xeger(regex, _forwardingRandom);
        }
        catch (ArgumentException e)
        {
            throw new FormatException($"'{regex}' is no expression that texts can be made of: {e.Message}", e);
        }

        return (_, random) =>
        {
            _forwardingRandom.Source = random;
            return generator.Generate();
        };
    }

    /// <summary>Matches each count in a quantifier such as {3} or {2,5}.</summary>
    [GeneratedRegex(@"(?<=\{(\d*,)?)\d+(?=(,\d*)?\})")]
    private static partial Regex Repeats();

    /// <summary>
    /// Forwards to the current record's random generator, so that an expression needs to be compiled only once.
    /// </summary>
    private sealed class Chance : Random
    {
        public Random Source { get; set; } = Shared;

        public override int Next() => Source.Next();

        public override int Next(int maxValue) => Source.Next(maxValue);

        public override int Next(int minValue, int maxValue) => Source.Next(minValue, maxValue);

        public override double NextDouble() => Source.NextDouble();

        protected override double Sample() => Source.NextDouble();
    }
}
