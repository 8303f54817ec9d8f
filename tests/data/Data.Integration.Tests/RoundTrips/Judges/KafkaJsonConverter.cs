using System.Diagnostics;
using System.Text;
using Milena.Data.Integration.Tests.RoundTrips.Ways;
using Milena.Support;

namespace Milena.Data.Integration.Tests.RoundTrips.Judges;

/// <summary>Runs Kafka's own JsonConverter in a Java process. Used only if <c>KAFKA_LIBS</c> is set.</summary>
internal sealed class KafkaJsonConverter(TestNode node) : Way(node), IDisposable
{
    private readonly Process? _java = StartJavaIfConfigured();

    public override bool ReadsLooseJson => true;

    // Kafka's converter reads "NaN", the infinities and -0.0 as 0, so those values are skipped.
    public override bool Passes(Cell cell, Way writer, Shape leaf, object value) =>
        cell.CannotRepresent(leaf, value) || Trees.Json(value) == "-0.0";

    public override bool Writes(Cell cell) => _java is not null && cell.Format == Format.Json;

    public override bool Reads(Cell cell) => Writes(cell);

    public override async Task<object?[]> WriteAsync(Cell cell, IReadOnlyList<Sent> rows) =>
        await RewriteAsync(cell, rows.Select(row => Encoding.UTF8.GetBytes(Trees.Json(row.Row))));

    public override async Task<object?[]> ReadAsync(Cell cell, IReadOnlyList<Stored> records) =>
        [
            .. (await RewriteAsync(cell, records.Select(record => record.Bytes)))
                .Select(result => result is byte[] json ? Trees.Parse(json) : result),
        ];

    public void Dispose()
    {
        _java?.Kill();
        _java?.Dispose();
    }

    private static Process? StartJavaIfConfigured()
    {
        if (Environment.GetEnvironmentVariable("KAFKA_LIBS") is not { Length: > 0 } libs)
        {
            return null;
        }

        var program = Path.Combine(AppContext.BaseDirectory, "RoundTrips", "Judges", "Rewrite.java");
        return Process.Start(new ProcessStartInfo("java", [.. QuickJava.Options, "-cp", ClassPath(libs), program])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        });
    }

    /// <summary>Builds the class path without log4j, which would write to standard output.</summary>
    private static string ClassPath(string libs) =>
        string.Join(
            Path.PathSeparator,
            Directory.GetFiles(libs, "*.jar")
                .Where(jar => !Path.GetFileName(jar).StartsWith("log4j", StringComparison.Ordinal)));

    /// <summary>
    /// Passes each record through the converter. The Java process replies in base64, or with "!" on error.
    /// </summary>
    private async Task<object?[]> RewriteAsync(Cell cell, IEnumerable<byte[]> records)
    {
        var schema = Convert.ToBase64String(
            Encoding.UTF8.GetBytes(await Converters.JsonOfAsync(Converters.SchemaOf(cell.Row))));
        var results = new List<object?>();
        foreach (var record in records)
        {
            await _java!.StandardInput.WriteLineAsync($"{schema} {Convert.ToBase64String(record)}");
            var line = await _java.StandardOutput.ReadLineAsync() ?? throw new IOException("Java has ended.");
            results.Add(line.StartsWith('!') ? new Rejection(line) : Convert.FromBase64String(line));
        }

        return [.. results];
    }
}
