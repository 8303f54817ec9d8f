using System.Text.Json;

namespace Milena.Connectors.Files;

/// <summary>The <c>arg.properties</c> that constrain a field's generated values. Upper bounds are exclusive.</summary>
internal readonly struct SampleArguments(JsonElement json)
{
    private const int MaxItems = 10_000;

    private readonly JsonElement _json = json;

    public JsonElement? Find(string name) =>
        _json.ValueKind == JsonValueKind.Object && _json.TryGetProperty(name, out var value) ? value : null;

    public string GetText(string name) => Find(name)?.ToString() ?? "";

    /// <param name="least">The lower bound if the schema gives no range.</param>
    public Func<long, Random, long> CreateIntegerGenerator(long least, long greatest)
    {
        if (FindIteration() is { } iterate)
        {
            return (number, _) => (long)iterate(number);
        }

        if (Find("range") is { } range)
        {
            least = FindProperty(range, "min")?.GetInt64() ?? least;
            greatest = FindProperty(range, "max")?.GetInt64() ?? greatest;
        }

        EnsureValidBounds(least < greatest);
        return (_, random) => random.NextInt64(least, greatest);
    }

    /// <inheritdoc cref="CreateIntegerGenerator"/>
    public Func<long, Random, double> CreateDoubleGenerator(double least, double greatest)
    {
        if (FindIteration() is { } iterate)
        {
            return (number, _) => (double)iterate(number);
        }

        if (Find("range") is { } range)
        {
            least = FindProperty(range, "min")?.GetDouble() ?? least;
            greatest = FindProperty(range, "max")?.GetDouble() ?? greatest;
        }

        EnsureValidBounds(least < greatest);
        return (_, random) => least + (random.NextDouble() * (greatest - least));
    }

    public Func<long, Random, bool> CreateBooleanGenerator()
    {
        var odds = Find("odds")?.GetDouble() ?? 0.5;
        return (_, random) => random.NextDouble() < odds;
    }

    /// <summary>How many letters or items a value has.</summary>
    public (int Least, int Greatest) GetLengthRange()
    {
        if (Find("length") is not { } length)
        {
            return (1, 11);
        }

        int least;
        int greatest;
        if (length.ValueKind == JsonValueKind.Number)
        {
            least = length.GetInt32();
            greatest = least + 1;
        }
        else
        {
            least = FindProperty(length, "min")?.GetInt32() ?? 0;
            greatest = length.GetProperty("max").GetInt32();
        }

        EnsureValidBounds(least >= 0 && least < greatest && greatest <= MaxItems);
        return (least, greatest);
    }

    /// <summary>
    /// A counter that advances with each record. It begins at <c>start</c>, adds <c>step</c>, and begins again when it
    /// reaches <c>restart</c>.
    /// </summary>
    /// <returns>Null if the schema has no iteration.</returns>
    public Func<long, decimal>? FindIteration()
    {
        if (Find("iteration") is not { } iteration)
        {
            return null;
        }

        var start = iteration.GetProperty("start").GetDecimal();
        var restart = FindProperty(iteration, "restart")?.GetDecimal();
        var defaultStep = restart < start ? -1 : 1;
        var step = FindProperty(iteration, "step")?.GetDecimal() ?? defaultStep;
        EnsureValidBounds(step != 0);

        var period = long.MaxValue;
        if (restart is { } end)
        {
            var stepCount = (end - start) / step;
            EnsureValidBounds(stepCount > 0);
            period = (long)Math.Ceiling(stepCount);
        }

        return number => start + (number % period * step);
    }

    private static JsonElement? FindProperty(JsonElement json, string name) =>
        json.TryGetProperty(name, out var value) ? value : null;

    private static void EnsureValidBounds(bool areValid)
    {
        if (!areValid)
        {
            throw new FormatException("A range, a length or an iteration has bounds that leave no value");
        }
    }
}
