using System.Globalization;

namespace Milena.Benchmarks.Nexmark;

/// <summary>The command line of the benchmark.</summary>
internal sealed record NexmarkOptions
{
    public const string Help =
        "Options: --events N, --sample N, --queries q0,q1,…, --only milena|flink, --flink FOLDER, "
        + "--flink-set NAME=VALUE, --milena-set NAME=VALUE";

    /// <summary>The size of the measured input.</summary>
    public int Events { get; private init; } = 10_000_000;

    /// <summary>The size of the input that warms the engines up, and whose results are compared.</summary>
    public int SampleEvents { get; private init; } = 200_000;

    public IReadOnlyList<NexmarkQuery> Queries { get; private init; } = NexmarkQueries.All;

    /// <summary><c>milena</c>, <c>flink</c>, or null for both.</summary>
    public string? Only { get; private init; }

    /// <summary>The folder with Flink's jars.</summary>
    public string? FlinkLibraries { get; private init; } = Environment.GetEnvironmentVariable("FLINK_LIBS");

    public IReadOnlyList<string> FlinkSettings { get; private init; } = [];

    public IReadOnlyList<string> MilenaSettings { get; private init; } = [];

    /// <returns>Null if an argument is wrong.</returns>
    public static NexmarkOptions? TryParse(string[] arguments) =>
        arguments.Chunk(2)
            .Aggregate((NexmarkOptions?)new NexmarkOptions(), (options, option) => options?.ApplyOption(option));

    private NexmarkOptions? ApplyOption(string[] option) => option switch
    {
        ["--events", var text] when int.TryParse(text, CultureInfo.InvariantCulture, out var count) && count > 0 =>
            this with { Events = count },
        ["--sample", var text] when int.TryParse(text, CultureInfo.InvariantCulture, out var count) && count > 0 =>
            this with { SampleEvents = count },
        ["--queries", var names]
            when names.Split(',').All(name => NexmarkQueries.All.Any(query => query.Name == name)) =>
            this with { Queries = [.. NexmarkQueries.All.Where(query => names.Split(',').Contains(query.Name))] },
        ["--only", "milena" or "flink"] => this with { Only = option[1] },
        ["--flink", var folder] => this with { FlinkLibraries = folder },
        ["--flink-set", var setting] when setting.Contains('=', StringComparison.Ordinal) =>
            this with { FlinkSettings = [.. FlinkSettings, setting] },
        ["--milena-set", var setting] when setting.Contains('=', StringComparison.Ordinal) =>
            this with { MilenaSettings = [.. MilenaSettings, setting] },
        _ => null,
    };
}
