using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Sql.Functions;
using Milena.Sql.Functions.Extensions;
using Milena.Sql.Testing;

namespace Milena.Sql.Tests.Extensions;

[Trait("Set", "Full")]
public sealed class UserFunctionTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-functions-").FullName;

    /// <summary>The assemblies stay loaded, and Windows cannot delete a loaded file.</summary>
    public void Dispose()
    {
        if (!OperatingSystem.IsWindows())
        {
            Directory.Delete(_folder, recursive: true);
        }
    }

    [Theory]
    [InlineData("TWICE(2)", "4")]
    [InlineData("TWICE('ab')", "\"abab\"")]
    [InlineData("TWICE(CAST(NULL AS STRING))", "null")]
    [InlineData("OR_NONE(CAST(NULL AS STRING))", "\"none\"")]
    [InlineData("JOINED('-', 'a', 'b', 'c')", "\"a-b-c\"")]
    [InlineData("JOINED('-')", "\"\"")]
    [InlineData("HALF(CAST(5.01 AS DECIMAL(6, 2)))", "2.51")]
    [InlineData("PRICE(2)", "2.00")]
    [InlineData("CAST(NEXT(CAST('2024-02-28' AS DATE)) AS STRING)", "\"2024-02-29\"")]
    [InlineData("CAST(LATER(CAST('2024-02-28T10:00:00' AS TIMESTAMP)) AS STRING)", "\"2024-02-28T11:00:00.000\"")]
    [InlineData("CAST(NOON() AS STRING)", "\"12:00\"")]
    [InlineData("SORTED(ARRAY[3, 1, 2])", "[1,2,3]")]
    [InlineData("SORTED(ARRAY[3, CAST(NULL AS INT)])", "null")]
    [InlineData("SWAPPED(MAP('a' := 'b'))", "{\"b\":\"a\"}")]
    [InlineData("MIRRORED(STRUCT(X := 1.5E0, Y := 2.5E0))", "{\"X\":2.5,\"Y\":1.5}")]
    [InlineData("BROKEN('x')", "null")]
    [InlineData("COALESCE(BROKEN('x'), 'y')", "\"y\"")]
    public void Arguments_and_results_are_converted_between_SQL_and_CLR_types(string call, string result)
    {
        FunctionBuild.Compile(_folder, "Acme.Values", """
            using System;
            using System.Collections.Generic;
            using System.Linq;
            using Milena.Sql.Api;
            public record Point(double X, double Y);
            public static class Functions
            {
                [SqlFunction("TWICE", "Two of it.")] public static int Twice(int number) => number * 2;
                [SqlFunction("TWICE", "Two of it.")] public static string Twice(string text) => text + text;
                [SqlFunction("OR_NONE", "Something.")] public static string OrNone(string? text) => text ?? "none";
                [SqlFunction("JOINED", "All texts.")] public static string Joined(string between, params string[] texts) => string.Join(between, texts);
                [SqlFunction("HALF", "Half of it.")] public static decimal Half(decimal number) => number / 2;
                [SqlFunction("PRICE", "As a price.")] [return: SqlDecimal(6, 2)] public static decimal Price(int number) => number;
                [SqlFunction("NEXT", "The next day.")] public static DateOnly Next(DateOnly day) => day.AddDays(1);
                [SqlFunction("LATER", "An hour later.")] public static DateTimeOffset Later(DateTimeOffset time) => time.AddHours(1);
                [SqlFunction("NOON", "Noon.")] public static TimeOnly Noon() => new(12, 0);
                [SqlFunction("SORTED", "In order.")] public static IEnumerable<int> Sorted(IReadOnlyList<int> items) => items.Order();
                [SqlFunction("SWAPPED", "Values and keys.")] public static Dictionary<string, string> Swapped(IReadOnlyDictionary<string, string> map) => map.ToDictionary(pair => pair.Value, pair => pair.Key);
                [SqlFunction("MIRRORED", "The other way round.")] public static Point Mirrored(Point point) => new(point.Y, point.X);
                [SqlFunction("BROKEN", "Fails.")] public static string Broken(string text) => throw new TimeoutException("too slow");
            }
            """);
        Assert.Equal([$$"""{"V":{{result}}}"""], Run($"SELECT {call} AS v FROM s;", """{"N": 1}"""));
    }

    [Fact]
    public void Aggregate_functions_accept_columns_and_literal_constructor_arguments()
    {
        FunctionBuild.Compile(_folder, "Acme.Sums", """
            using Milena.Sql.Api;
            [SqlFunction("WEIGHTED", "The sum of products.")]
            public sealed class Weighted : TableAggregateFunction<(double Value, long Weight), (double Sum, long Count), double?>
            {
                public override (double Sum, long Count) Begin() => (0, 0);
                public override (double Sum, long Count) Add((double Sum, long Count) state, (double Value, long Weight) row) => (state.Sum + row.Value * row.Weight, state.Count + row.Weight);
                public override (double Sum, long Count) Remove((double Sum, long Count) state, (double Value, long Weight) row) => (state.Sum - row.Value * row.Weight, state.Count - row.Weight);
                public override (double Sum, long Count) Merge((double Sum, long Count) one, (double Sum, long Count) other) => (one.Sum + other.Sum, one.Count + other.Count);
                public override double? Finish((double Sum, long Count) state) => state.Count == 0 ? null : state.Sum / state.Count;
            }
            [SqlFunction("ABOVE", "How many values are above a limit.")]
            public sealed class Above(int limit) : AggregateFunction<int, long, long>
            {
                public override long Begin() => 0;
                public override long Add(long state, int value) => value > limit ? state + 1 : state;
                public override long Merge(long one, long other) => one + other;
                public override long Finish(long state) => state;
            }
            """);
        Assert.Equal(
            ["""{"W":4.0,"A":0}""", """{"W":4.0,"A":0}""", """{"W":7.0,"A":1}"""],
            Run(
                "SELECT 1 AS k, WEIGHTED(n, w) AS w, ABOVE(n, 5) AS a FROM s GROUP BY 1;",
                """{"N": 4, "W": 1}""",
                """{"N": null, "W": 3}""",
                """{"N": 8, "W": 3}"""));
        Assert.Contains(
            "`limit`, has to stand in the statement as a value",
            GetErrorMessage("SELECT 1 AS k, ABOVE(n, w) AS a FROM s GROUP BY 1;"),
            StringComparison.Ordinal);
    }

    [Fact]
    public void Each_assembly_loads_its_own_version_of_a_dependency()
    {
        foreach (var version in new[] { "1", "2" })
        {
            var folder = Path.Combine(_folder, $"Acme{version}");
            var words = FunctionBuild.Compile(
                folder,
                "Acme.Words",
                $"namespace Acme; public static class Word {{ public const int Constant = 0; public static string Say() => \"{version}\"; }}");
            FunctionBuild.Compile(
                folder,
                $"Acme.Say{version}",
                $$"""public static class Say { [Milena.Sql.Api.SqlFunction("SAY{{version}}", "Says it.")] public static string It() => Acme.Word.Say(); }""",
                words);
        }

        Assert.Equal(["""{"A":"1","B":"2"}"""], Run("SELECT SAY1() AS a, SAY2() AS b FROM s;", """{"N": 1}"""));
    }

    [Fact]
    public void Invalid_function_definitions_are_reported_and_skipped()
    {
        FunctionBuild.Compile(_folder, "Acme.Slips", """
            using System.Threading.Tasks;
            using Milena.Sql.Api;
            public record Tree(string Name, Tree? Next);
            public static class Functions
            {
                [SqlFunction("LEN", "Taken.")] public static int Len(string text) => 0;
                [SqlFunction("LATER", "A promise.")] public static Task<int> Later() => Task.FromResult(1);
                [SqlFunction("PRICE", "Without digits.")] public static decimal Price(int number) => number;
                [SqlFunction("GROWING", "Without end.")] public static Tree Growing() => new("", null);
                [SqlFunction("ROWS_OF", "No rows.", MakesRows = true)] public static string RowsOf(string text) => text;
                [SqlFunction("FINE", "Works.")] public static string Fine() => "yes";
            }
            [SqlFunction("TOTAL", "No aggregate.")] public sealed class Total { }
            """);
        File.WriteAllText(Path.Combine(_folder, "Broken.dll"), "no assembly");
        var problems = new List<string>();
        var functions = ExtensionFolder.Add(
            FunctionCatalog.Standard, _folder, (text, isProblem) => problems.AddRange(isProblem ? [text] : []));
        Assert.True(functions.Has("FINE"));
        Assert.Equal("internal", functions.Descriptions.Single(description => description.Name == "LEN").Origin.Path);
        Assert.Equal(6, problems.Count);
        foreach (var (name, reason) in new[]
        {
            ("LEN", "there is another function of its name"),
            ("LATER", "stands for no type of SQL"),
            ("PRICE", "needs [return: SqlDecimal(precision, scale)]"),
            ("GROWING", "has no end"),
            ("ROWS_OF", "has to give a list"),
            ("TOTAL", "has to derive from AggregateFunction"),
        })
        {
            Assert.Contains(
                problems,
                problem =>
                    problem.Contains($"cannot be the function {name}: ", StringComparison.Ordinal)
                        && problem.Contains(reason, StringComparison.Ordinal));
        }
    }

    private string GetErrorMessage(string query) =>
        RunCase(query).GetProperty("error").GetProperty("message").GetString()!;

    /// <returns>The values that the query has written.</returns>
    private List<string> Run(string query, params string[] rows)
    {
        var result = RunCase(query, rows);
        Assert.True(result.GetProperty("error").ValueKind == JsonValueKind.Null, result.GetRawText());
        return
        [
            .. result.GetProperty("records")
                .EnumerateArray()
                .Select(record => record.GetProperty("value").GetRawText()),
        ];
    }

    private JsonElement RunCase(string query, params string[] rows)
    {
        var testCase = new JsonObject
        {
            ["properties"] = new JsonObject { ["ksql.extension.dir"] = _folder },
            ["statements"] = new JsonArray(
                "CREATE STREAM s (n INT, w INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1);",
                $"CREATE {(query.Contains("GROUP BY", StringComparison.Ordinal) ? "TABLE" : "STREAM")} r AS {query}"),
            ["inputs"] = new JsonArray(
                [.. rows.Select(row => new JsonObject { ["topic"] = "s", ["value"] = JsonNode.Parse(row) })]),
        };
        using var result = JsonDocument.Parse(SqlTests.Run(testCase.ToJsonString()));
        return result.RootElement.Clone();
    }
}
