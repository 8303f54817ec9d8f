using Milena.Connectors.Files;
using Milena.Support;

namespace Milena.Connectors.Tests.Files;

public class DroppedRecordTests
{
    private const string Schema = """{"type": "STRUCT", "fieldSchemas": {"n": {"type": "INT64"}}}""";

    [SkippableTheory]
    [InlineData("a: b.csv", "n\n", "{0}\n", "'n'")]
    [InlineData("a.json", "", "{{\"n\": \"{0}\"}}\n", "'n'")]
    [InlineData("a.log", "#Fields: sc-bytes\n", "{0}\n", "'sc-bytes'")]
    public async Task Each_bad_record_is_reported_once_while_its_file_grows_and_the_task_restarts(
        string name, string head, string line, string field)
    {
        Skip.If(
            OperatingSystem.IsWindows() && name.Contains(':', StringComparison.Ordinal),
            "Windows permits no colon in a file name.");
        foreach (var seed in TestProfile.Seeds(3, 100))
        {
            var random = new Random(seed);
            (string, string)[] settings =
            [
                ("errors.tolerance", "all"),
                ("cleanup.policy", "NONE"),
                ("batch.size", "2"),
                ("value.schema", Schema),
            ];
            await using var source = await (Path.GetExtension(name) switch
            {
                ".csv" => FolderSource.OfCsv([.. settings, ("csv.first.row.as.header", "true")]),
                ".json" => FolderSource.Of<SpoolDirJsonSourceConnector>(settings),
                _ => FolderSource.Of<SpoolDirElfSourceConnector>(settings[..^1]),
            }).StartAsync();
            var text = head;
            var expectedDropPositions = new List<string>();
            var lines = head.Count('\n');
            for (var round = 0; round < 3; round++)
            {
                // Only a valid record advances the stored offset, so each appended chunk has at least one.
                bool[] areGood = [true, .. random.GetItems([true, false], 6)];
                random.Shuffle(areGood);
                foreach (var isGood in areGood)
                {
                    text += string.Format(System.Globalization.CultureInfo.InvariantCulture, line, isGood ? "7" : "x7");
                    lines++;
                    if (!isGood)
                    {
                        expectedDropPositions.Add($"{name}, line {lines}");
                    }
                }

                source.Write(name, text);
                while ((await source.PollAsync()).Count > 0)
                {
                    if (random.Next(2) == 0)
                    {
                        await source.RestartAsync();
                    }
                }
            }

            Assert.Equal(expectedDropPositions, source.Dropped.Select(drop => drop.Position));
            Assert.All(source.Dropped, drop => Assert.Contains(field, drop.Cause, StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task A_refused_file_is_reported()
    {
        await using var source = await FolderSource.OfCsv(("value.schema", Schema)).StartAsync();
        source.Write("a.csv", "n\n1\nx\n");

        await source.ReadAsync(0);

        var (position, cause, _) = Assert.Single(source.Dropped);
        Assert.Equal("a.csv", position);
        Assert.StartsWith("The file is refused: a.csv, line 3: the column 'n'", cause, StringComparison.Ordinal);
    }
}
