using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Milena.Bench.Compare;

namespace Milena.Bench.Streams;

/// <summary>
/// Runs each benchmark case (a <see cref="Row"/> of the result table) alternately with Milena.Streams and Kafka
/// Streams, against both a Milena broker and a Kafka broker.
/// </summary>
/// <param name="options">The command-line options, keyed by name without the leading dashes.</param>
internal sealed class Comparison(IReadOnlyDictionary<string, string> options)
{
    public static readonly string[] Options =
        [
            "milena", "kafka-libs", "rows", "brokers", "libraries", "turns", "warm-up", "scale", "exactly-once",
            "kafka-in-memory", "json",
        ];

    private const string Columns = "{0,-17}{1,-8}{2,-16}{3,9:0.00}{4,11:0}{5,11:0.00}{6,11:0}{7,9}{8,8:0.00}{9,8:0.00}";

    private readonly string _folder = Directory.CreateTempSubdirectory("bench-streams-").FullName;
    private readonly List<Broker> _brokers = [];
    private bool _resultsDiffer;

    private sealed record Measured(string Row, Broker Broker, Library Library, Pass Pass);

    /// <returns>1 if the results of a row differ.</returns>
    public async Task<int> RunAsync()
    {
        try
        {
            var rows = options.GetValueOrDefault("rows")?.Split(',').Select(name =>
                Row.All.FirstOrDefault(row => row.Name == name)
                    ?? throw new ArgumentException($"There is no row '{name}'.")).ToList() ?? Row.All;
            if (IsSelected("brokers", "milena"))
            {
                _brokers.Add(Broker.StartMilena(GetRequiredOption("milena"), _folder));
            }

            if (IsSelected("brokers", "kafka"))
            {
                _brokers.Add(await Broker.StartKafkaAsync(GetRequiredOption("kafka-libs"), _folder));
            }

            Console.WriteLine(
                Columns, "row", "broker", "library", "seconds", "records/s", "CPU us/rec", "bytes/rec", "peak MB",
                "x speed", "x CPU");
            foreach (var row in rows)
            {
                await MeasureAsync(row.ScaleBy(GetNumberOption("scale", 1)));
            }

            return _resultsDiffer ? 1 : 0;
        }
        finally
        {
            foreach (var broker in _brokers)
            {
                await broker.DisposeAsync();
            }

            Directory.Delete(_folder, recursive: true);
        }
    }

    private async Task MeasureAsync(Row row)
    {
        var isExactlyOnce = options.ContainsKey("exactly-once");
        var isInMemory = options.ContainsKey("kafka-in-memory") && row.StateMegabytes == 0;
        using var milena = IsSelected("libraries", "milena") ? Library.StartMilena(row, isExactlyOnce) : null;
        using var kafka = IsSelected("libraries", "kafka")
            ? Library.StartKafka(GetRequiredOption("kafka-libs"), _folder, row, isInMemory, isExactlyOnce)
            : null;
        List<Library> libraries = [.. new[] { milena, kafka }.OfType<Library>()];
        // Warm up with many small applications, so that the code of a start and of a commit is compiled too.
        var warmUpRow = row.ScaleBy(row.IsRestore ? 0.05 : 0.5);
        var warmUpName = $"{row.Name}-warm";
        await Task.WhenAll(
            [
                FillAsync(_brokers[0], warmUpRow, warmUpName),
                .. _brokers.Select(broker => FillAsync(broker, row, row.Name)),
            ]);
        var warmUps = new Dictionary<Library, WarmUp>();
        foreach (var library in libraries)
        {
            warmUps[library] = await WarmUpAsync(library, warmUpRow, warmUpName);
        }

        var measured = new List<Measured>();
        for (var turn = 0; turn < GetNumberOption("turns", 1); turn++)
        {
            foreach (var (broker, library) in _brokers.SelectMany(
                broker => libraries.Select(library => (broker, library))))
            {
                measured.AddRange(await RunAsync(library, broker, row, row.Name, isChecked: true));
            }
        }

        Print(row, measured);
        if (!_resultsDiffer && options.TryGetValue("json", out var file))
        {
            var lines = measured.Select(sample => FormatJson(row, sample, warmUps[sample.Library]));
            await File.AppendAllLinesAsync(file, lines);
        }

        await Task.WhenAll(_brokers.Select(broker => Topics.DeleteAsync(broker.Client, row.Name)));
    }

    private async Task<WarmUp> WarmUpAsync(Library library, Row row, string name)
    {
        var warmUp = new WarmUp(TimeSpan.FromSeconds(GetNumberOption("warm-up", 7)));
        while (warmUp.NeedsPass)
        {
            var start = Stopwatch.GetTimestamp();
            var measured = await RunAsync(library, _brokers[0], row, name, isChecked: false);
            var speed = row.Records / measured[0].Pass.Time.TotalSeconds;
            warmUp.AddPass(speed, Stopwatch.GetElapsedTime(start), compilerShare: 0);
        }

        return warmUp;
    }

    private static string FormatJson(Row row, Measured sample, WarmUp warmUp) => JsonSerializer.Serialize(new
    {
        sample.Row,
        Broker = sample.Broker.Name.ToLowerInvariant(),
        Library = sample.Library.Name == Library.Milena ? "milena" : "kafka",
        RecordsPerSecond = (row.Records + row.Others) / sample.Pass.Time.TotalSeconds,
        PeakMebibytes = sample.Library.PeakMegabytes,
        WarmUp = warmUp.Elapsed,
        WarmUpChange = warmUp.Change,
    });

    private static Task FillAsync(Broker broker, Row row, string name) =>
        row.IsRestore
            ? Topics.FillChangelogAsync(broker.Client, name, row.Keys)
            : Topics.FillAsync(broker.Client, row, name);

    private async Task<Measured[]> RunAsync(Library library, Broker broker, Row row, string name, bool isChecked)
    {
        var state = Directory.CreateDirectory(Path.Combine(_folder, "state"));
        Measured[] measured = row.IsRestore
            ? [
                new("restore", broker, library, await library.StartAsync(broker, name, row.Keys, state.FullName)),
                new("start", broker, library, await library.StartAsync(broker, name, row.Keys, state.FullName)),
            ]
            :
            [
                new(row.Name, broker, library, await library.ProcessAsync(
                    broker, row, name, state.FullName, isChecked)),
            ];
        state.Delete(recursive: true);
        return measured;
    }

    private void Print(Row row, List<Measured> measured)
    {
        var records = row.Records + row.Others;
        foreach (var cell in measured.GroupBy(sample => (sample.Row, sample.Broker))
            .OrderBy(cell => cell.Key.Row, StringComparer.Ordinal))
        {
            var medians = cell.GroupBy(sample => sample.Library, sample => sample.Pass)
                .Select(
                    passes =>
                        (Library: passes.Key, Pass: passes.OrderBy(pass => pass.Time).ElementAt(passes.Count() / 2)))
                .ToList();
            foreach (var (library, pass) in medians)
            {
                var peer = library.Name == Library.Milena ? medians.Find(other => other.Library != library).Pass : null;
                Console.WriteLine(string.Format(
                    CultureInfo.InvariantCulture,
                    Columns,
                    cell.Key.Row,
                    cell.Key.Broker.Name,
                    library.Name,
                    pass.Time.TotalSeconds,
                    records / pass.Time.TotalSeconds,
                    pass.ProcessorTime.TotalMicroseconds / records,
                    pass.AllocatedBytes > 0 ? pass.AllocatedBytes / records : null,
                    library.PeakMegabytes,
                    peer?.Time / pass.Time,
                    peer?.ProcessorTime / pass.ProcessorTime).TrimEnd());
            }
        }

        if (measured.DistinctBy(sample => sample.Pass.Result).Count() > 1)
        {
            _resultsDiffer = true;
            measured.ForEach(sample => Console.WriteLine(
                $"DIFFERENT: {sample.Row}, {sample.Library.Name} on {sample.Broker.Name}: {sample.Pass.Result}"));
        }
        else
        {
            Console.WriteLine($"{"",-17}each time {measured[0].Pass.Result}");
        }
    }

    private bool IsSelected(string option, string name) =>
        !options.TryGetValue(option, out var names) || names.Split(',').Contains(name);

    private string GetRequiredOption(string option) =>
        options.GetValueOrDefault(option) ?? throw new ArgumentException($"The option --{option} is missing.");

    private double GetNumberOption(string option, double defaultValue) =>
        options.TryGetValue(option, out var text) ? double.Parse(text, CultureInfo.InvariantCulture) : defaultValue;
}
