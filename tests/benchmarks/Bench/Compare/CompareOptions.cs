using Milena.Support;
using static Milena.Bench.BenchOptions;

namespace Milena.Bench.Compare;

/// <summary>The parsed command line of <c>bench compare</c>.</summary>
public sealed record CompareOptions
{
    private const int MaxRounds = 100;
    private const string LastRelease = "last";

    public static string Help { get; } = $"""
        bench compare: starts Milena and Kafka on this machine, and measures them in turns; Linux only

        usage: bench compare [options]

          --rows NAME,...      some of the parts and rows below                        (default: all)
          --systems NAME,...   floor, kafka, milena; kafka needs KAFKA_LIBS and Java   (default: all)
          --milena PROGRAM     the build to measure                                    (default: this working copy's)
          --baseline BUILD     one more system: "last" or 0.4.0 for a release, or a program
          --nodes 1|3          nodes, and replicas of each partition                   (default: 1)
          --rounds N           a figure is the median of so many rounds                (default: 3)
          --seconds S          of each round of requests                               (default: 3)
          --warm-up S          the least for each row; it goes on until the system is  (default: 5; three nodes: 10)
                               warm, for at most {Compare.WarmUp.MaxDurationFactor} times as long
          --scale FACTOR       of data, partitions, consumers, groups and pauses       (default: 1)
          --json FILE          writes the figures of every round
          --write              puts the rows' figures into README.md and docs/performance.md

        parts, and their rows:
          {string.Join("\n  ", Row.Parts.Select(part => $"{part.Name,-14}{JoinNames(part.Rows)}"))}
        """;

    /// <summary>Names of rows and parts. Null for all rows that the systems and the number of nodes allow.</summary>
    public IReadOnlyList<string>? RowNames { get; init; }

    public IReadOnlyList<string> Systems { get; init; } = [SystemNames.Floor, SystemNames.Kafka, SystemNames.Milena];

    public string MilenaProgram { get; init; } = NodeProcess.Program;

    public string? BaselineProgram { get; init; }

    /// <summary>The version of the baseline, if it is a release whose program has yet to be found.</summary>
    public string? BaselineRelease { get; init; }

    public string KafkaLibraries { get; init; } = Environment.GetEnvironmentVariable("KAFKA_LIBS") ?? "";

    public int Nodes { get; init; } = 1;

    public int Rounds { get; init; } = 3;

    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>The least warm-up of each system for each row.</summary>
    public TimeSpan WarmUp => ChosenWarmUp ?? TimeSpan.FromSeconds(Nodes == 1 ? 5 : 10);

    public double Scale { get; init; } = 1;

    public string? JsonFile { get; init; }

    public bool WritesPages { get; init; }

    /// <summary>Whether the run is shorter than the default, or has other sizes.</summary>
    public bool IsTrial
    {
        get
        {
            var full = new CompareOptions { Nodes = Nodes };
            return Rounds < full.Rounds || Duration < full.Duration || WarmUp < full.WarmUp || Scale != full.Scale;
        }
    }

    internal IEnumerable<Row> Rows =>
        Row.Parts.SelectMany(part => part.Rows.Where(row => IsSelected(part.Name, row)));

    private TimeSpan? ChosenWarmUp { get; init; }

    /// <exception cref="BenchException">The arguments are not understood, or do not fit together.</exception>
    public static CompareOptions Parse(IReadOnlyList<string> arguments)
    {
        var options = new CompareOptions();
        for (var position = 0; position < arguments.Count; position++)
        {
            if (arguments[position] == "--write")
            {
                options = options with { WritesPages = true };
                continue;
            }

            RejectUnknownOption(arguments[position]);
            var (name, value) = Split(arguments, ref position);
            options = options.ApplyOption(name, value);
        }

        if (options.BaselineProgram is not null || options.BaselineRelease is not null)
        {
            options = options with { Systems = [.. options.Systems, SystemNames.Baseline] };
        }

        options.CheckCombination();
        return options;
    }

    /// <returns>The names of the rows that run.</returns>
    public IEnumerable<string> ListRows() => Rows.Select(row => row.Name);

    /// <summary>The chosen systems that the row can measure, in the order of their turns.</summary>
    internal IEnumerable<string> FindSystems(Row row) =>
        SystemNames.All.Intersect(Systems).Where(system => CanRun(system) && row.Supports(system, Nodes));

    internal int ScaleCount(long count) => (int)Math.Ceiling(count * Scale);

    /// <summary>Runs before a value is looked for, so that an unknown option is not said to need one.</summary>
    private static void RejectUnknownOption(string argument)
    {
        var name = argument.Split('=')[0];
        if (name.StartsWith("--", StringComparison.Ordinal) && !Help.Contains($"  {name} ", StringComparison.Ordinal))
        {
            throw CreateUsageError($"Unknown option '{name}'.");
        }
    }

    private static string JoinNames(IEnumerable<Row> rows) => string.Join(' ', rows.Select(row => row.Name));

    private static IEnumerable<string> ListPartsAndRows() =>
        Row.Parts.Select(part => part.Name).Concat(Row.All.Select(row => row.Name));

    private static string[] ParseNames(string option, string value, IEnumerable<string> known)
    {
        var names = value.Split(',', StringSplitOptions.TrimEntries);
        if (names.Except(known).FirstOrDefault() is { } unknown)
        {
            throw CreateUsageError($"{option} takes {string.Join(", ", known)}, not '{unknown}'.");
        }

        return names;
    }

    private CompareOptions ApplyOption(string name, string value) => name switch
    {
        _ when value.Length == 0 => throw CreateUsageError($"The option {name} needs a value."),
        "--rows" => this with { RowNames = ParseNames(name, value, ListPartsAndRows()) },
        "--systems" => this with { Systems = ParseNames(name, value, new CompareOptions().Systems) },
        "--milena" => this with { MilenaProgram = Path.GetFullPath(value) },
        "--baseline" when value == LastRelease =>
            this with { BaselineRelease = ReleaseCache.Commits.Keys.MaxBy(Version.Parse) },
        "--baseline" when ReleaseCache.Commits.ContainsKey(value) => this with { BaselineRelease = value },
        "--baseline" => this with { BaselineProgram = Path.GetFullPath(value) },
        "--nodes" when value is "1" or "3" => this with { Nodes = int.Parse(value, null) },
        "--nodes" => throw CreateUsageError($"--nodes takes 1 or 3, not '{value}'."),
        "--rounds" => this with { Rounds = ParseInteger(name, value, 1, MaxRounds) },
        "--seconds" => this with { Duration = ParseSeconds(name, value, 0.1) },
        "--warm-up" => this with { ChosenWarmUp = ParseSeconds(name, value, 0) },
        "--scale" => this with { Scale = ParseNumber(name, value, 0.01, 6) },
        "--json" => this with { JsonFile = Path.GetFullPath(value) },
        _ => throw CreateUsageError($"Unknown option '{name}'."),
    };

    // The floor has no replicas.
    private bool CanRun(string system) => Nodes == 1 || system != SystemNames.Floor;

    // A part leaves out the rows that cannot run. A row that is named must run.
    private bool IsSelected(string part, Row row)
    {
        var isInSelectedPart = RowNames is null || RowNames.Contains(part);
        return RowNames?.Contains(row.Name) is true || (isInSelectedPart && FindSystems(row).Any());
    }

    private void CheckCombination()
    {
        if (!Rows.Any())
        {
            throw CreateUsageError($"These parts cannot measure {string.Join(", ", Systems)} with --nodes {Nodes}.");
        }

        if (Rows.FirstOrDefault(row => !FindSystems(row).Any()) is { } impossible)
        {
            throw CreateUsageError(
                $"The row {impossible.Name} cannot measure {string.Join(", ", Systems)} with --nodes {Nodes}.");
        }

        if (WritesPages && MilenaProgram != NodeProcess.BuiltProgram)
        {
            throw CreateUsageError("--write publishes only this working copy's build. Leave out --milena and MILENA.");
        }

        var lacksSystem = new CompareOptions().Systems.Except(Systems).Any(CanRun);
        if (WritesPages && (IsTrial || lacksSystem))
        {
            throw CreateUsageError(
                "--write needs all systems, no --scale, and at least the default rounds, seconds and warm-up.");
        }
    }
}
