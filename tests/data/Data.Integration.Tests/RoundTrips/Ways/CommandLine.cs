using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Cli;
using Milena.Commands;
using Milena.Data.Modules;

namespace Milena.Data.Integration.Tests.RoundTrips.Ways;

/// <summary>
/// Writes with <c>milena produce</c>, using each format's JSON encoding. Reads with <c>milena consume</c>, which
/// displays values as the web console does.
/// </summary>
internal sealed partial class CommandLine(TestNode node) : WebConsole(node)
{
    public override object Taken(Cell cell, Shape leaf, object value) => Spelling.InJsonOf(cell, leaf, value);

    public override async Task<object?[]> WriteAsync(Cell cell, IReadOnlyList<Sent> rows)
    {
        string[] format = ["--value-format", cell.HasSchema ? "schema" : NameOf(cell)];
        if (cell.Row.Kind == Kind.Text)
        {
            // Strings may contain line breaks, so pass them as arguments instead of as lines of a file.
            return await Task.WhenAll(rows.Select(async row =>
                await RunAsync(["produce", cell.Topic, "--key", row.Key, "--value", TextOf(row), .. format])
                    as Rejection));
        }

        await Node.RegisterSchemaAsync(cell);
        var results = new object?[rows.Count];
        var file = Path.Combine(Node.Folder, $"{cell.Topic}.txt");
        // One invalid line rejects the whole file, so record the error and retry without that line.
        for (var remainingIndexes = Enumerable.Range(0, rows.Count).ToList(); remainingIndexes.Count > 0;)
        {
            await File.WriteAllLinesAsync(file, remainingIndexes.Select(i => $"{rows[i].Key}|{TextOf(rows[i])}"));
            if (await RunAsync(["produce", cell.Topic, "--file", file, "--separator", "|", .. format])
                is not Rejection error)
            {
                break;
            }

            Assert.Matches(Line(), error.Message!);
            var line = int.Parse(Line().Match(error.Message!).ValueSpan, CultureInfo.InvariantCulture);
            results[remainingIndexes[line - 1]] = error;
            remainingIndexes.RemoveAt(line - 1);
        }

        return results;
    }

    public override async Task<object?[]> ReadAsync(Cell cell, IReadOnlyList<Stored> records)
    {
        var output = await RunAsync(
            [
                "consume", cell.Topic, "--from", "earliest", "--output", "json",
                .. cell.HasSchema ? [] : new[] { "--value-format", NameOf(cell) },
            ]);
        return
        [
            .. Assert.IsType<string>(output)
                .Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(line => Trees.Parse(line).At("value") switch
                {
                    // Undecodable data is printed as raw bytes. WebConsole covers the accompanying warning.
                    string when cell.Format != Format.Plain => new Rejection(null),
                    string text => TreeOf(cell, text),
                    var tree => tree,
                }),
        ];
    }

    private static string NameOf(Cell cell) => $"{FormatOf(cell)}".ToLowerInvariant();

    /// <returns>The output, or a rejection.</returns>
    private async Task<object> RunAsync(string[] arguments)
    {
        using StringWriter output = new(), errors = new();
        var code = await new CommandTree([]).RunAsync(
            [
                .. arguments, "--server", Node.BootstrapServers, "--registry",
                $"{Node.Running.AddressOf(RegistryModule.Port)}",
            ],
            new Terminal(output, errors));
        return code == ExitCodes.Success ? output.ToString() : new Rejection(errors.ToString().Trim());
    }

    [GeneratedRegex(@"(?<=Line )\d+")]
    private static partial Regex Line();
}
