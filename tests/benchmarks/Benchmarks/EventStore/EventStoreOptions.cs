using System.Globalization;

namespace Milena.Benchmarks.EventStore;

/// <summary>The command line of the benchmark.</summary>
internal sealed record EventStoreOptions
{
    public const string Help = "Options: --only fsync,no-fsync,reads, --writers N, --clients N, --seconds N, --keys N (from 1000), --partitions N";

    private static readonly string[] AllParts = ["fsync", "no-fsync", "reads"];

    public IReadOnlyList<string> Parts { get; private init; } = AllParts;

    public int Writers { get; private init; } = 64;

    /// <summary>How many Milena clients the writers share.</summary>
    public int Clients { get; private init; } = 1;

    /// <summary>The duration of each round of appends.</summary>
    public int Seconds { get; private init; } = 3;

    /// <summary>The number of keys in the store for the read benchmark.</summary>
    public int Keys { get; private init; } = 10_000_000;

    public int Partitions { get; private init; } = 4;

    /// <returns>Null if an argument is wrong.</returns>
    public static EventStoreOptions? TryParse(string[] arguments) =>
        arguments.Chunk(2)
            .Aggregate((EventStoreOptions?)new EventStoreOptions(), (options, option) => options?.ApplyOption(option));

    private EventStoreOptions? ApplyOption(string[] option) => option switch
    {
        ["--only", var parts] when parts.Split(',').All(AllParts.Contains) => this with { Parts = parts.Split(',') },
        [var name, var text] when int.TryParse(text, CultureInfo.InvariantCulture, out var number) && number > 0 =>
            name switch
            {
                "--writers" => this with { Writers = number },
                "--clients" => this with { Clients = number },
                "--seconds" => this with { Seconds = number },
                "--keys" when number >= ReadComparison.KeysPerLongKey => this with { Keys = number },
                "--partitions" => this with { Partitions = number },
                _ => null,
            },
        _ => null,
    };
}
