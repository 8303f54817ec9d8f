using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Sql.Execution;
using Milena.Sql.Testing;

namespace Milena.Sql.Tests;

/// <summary>
/// Runs the files in <c>Cases/</c>. Each line is <c>{"name": …, "case": …, "answer": …}</c>: a case as
/// <c>milena sql test</c> reads it, and what has to be in its response.
/// </summary>
public sealed class QueryCaseTests
{
    private static readonly Dictionary<(string File, string Name), string> Lines = Directory.GetFiles(
        Path.Combine(AppContext.BaseDirectory, "Cases"), "*.jsonl")
        .SelectMany(
            path => File.ReadLines(path)
                .Where(line => line.Length > 0)
                .Select(line => (File: Path.GetFileNameWithoutExtension(path), Line: line)))
        .ToDictionary(entry => (entry.File, NameOf(entry.Line)), entry => entry.Line);

    public static TheoryData<string, string> Names
    {
        get
        {
            var names = new TheoryData<string, string>();
            foreach (var (file, name) in Lines.Keys.Order())
            {
                names.Add(file, name);
            }

            return names;
        }
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void Each_case_returns_its_expected_result(string file, string name)
    {
        using var line = JsonDocument.Parse(Lines[(file, name)]);
        using var result = JsonDocument.Parse(SqlTests.Run(line.RootElement.GetProperty("case").GetRawText()));
        var wanted = line.RootElement.GetProperty("answer");
        var difference = ResultComparison.FindDifference(wanted, result.RootElement);
        Assert.True(difference is null, difference);
    }

    [Fact]
    public void A_single_task_gives_the_same_records_as_repartition_topics()
    {
        var comparedCount = 0;
        var differing = new List<string>();
        foreach (var ((file, name), line) in Lines.Where(entry => GroupsOrJoins(entry.Value)))
        {
            var testCase = JsonNode.Parse(line)!["case"]!;
            var expected = JsonNode.Parse(SqlTests.Run(testCase.ToJsonString()))!;
            if (expected["error"] is not null)
            {
                continue;
            }

            testCase["properties"] ??= new JsonObject();
            testCase["properties"]![SqlSettings.SingleTask] = "true";
            var actual = JsonNode.Parse(SqlTests.Run(testCase.ToJsonString()))!;
            comparedCount++;
            if (expected["records"]!.ToJsonString() != actual["records"]!.ToJsonString())
            {
                differing.Add($"{file}: {name}");
            }
        }

        Assert.True(differing.Count == 0, string.Join('\n', differing));
        Assert.True(comparedCount > 100, $"Only {comparedCount} cases group or join.");
    }

    private static bool GroupsOrJoins(string line) =>
        line.Contains("GROUP BY", StringComparison.OrdinalIgnoreCase)
        || line.Contains("JOIN", StringComparison.OrdinalIgnoreCase);

    private static string NameOf(string line)
    {
        using var json = JsonDocument.Parse(line);
        return json.RootElement.GetProperty("name").GetString()!;
    }
}
