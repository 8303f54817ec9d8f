using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Testing;
using Milena.Sql.Views;

namespace Milena.Sql.Tests.Statements;

/// <summary>Holds the explicit limits of <see cref="ViewRouting"/> to what the two planners really accept.</summary>
public sealed class ViewRoutingTests : IDisposable
{
    private const string Window = "WINDOW_TYPE='TUMBLING', WINDOW_SIZE='1 MINUTE'";

    private static readonly (string Name, string Kind, string Options)[] Sources =
    [
        ("s", "STREAM", "FORMAT='JSON'"),
        ("s2", "STREAM", "FORMAT='JSON'"),
        ("t", "TABLE", "FORMAT='JSON'"),
        ("t2", "TABLE", "FORMAT='JSON'"),
        ("t3", "TABLE", "FORMAT='JSON'"),
        ("csv", "STREAM", "VALUE_FORMAT='DELIMITED'"),
        ("ws", "STREAM", $"FORMAT='JSON', {Window}"),
        ("ws2", "STREAM", $"VALUE_FORMAT='JSON', {Window}"),
        ("ws3", "STREAM", $"FORMAT='JSON', {Window}"),
        ("wt", "TABLE", $"FORMAT='JSON', {Window}"),
        ("sessions", "STREAM", "FORMAT='JSON', WINDOW_TYPE='SESSION'"),
    ];

    private readonly TestHost _host = new();
    private readonly Engine _engine;

    public ViewRoutingTests()
    {
        _engine = _host.CreateEngine();
        foreach (var (name, kind, options) in Sources)
        {
            var key = kind == "TABLE" ? "PRIMARY KEY" : "KEY";
            var columns = $"k INT {key}, n INT, big BIGINT";
            Create($"{kind} {name} ({columns}) WITH (KAFKA_TOPIC='{name}', {options}, PARTITIONS=1)");
        }

        Create("STREAM bare (k INT KEY, n INT) WITH (KAFKA_TOPIC='bare', FORMAT='KAFKA', PARTITIONS=1)");
    }

    [Fact]
    public void An_aggregation_gets_the_view_planner_only_if_the_other_refuses_it()
    {
        string[] sources = ["s", "t", "csv", "bare", "ws", "wt"];
        string[] selections =
        [
            "COUNT(*) AS c", "k, COUNT(*) AS c", "k, k AS again, SUM(n) AS c", "k AS c", "k, n AS c", "n, MAX(k) AS c",
            "k, ARRAY_LENGTH(COLLECT_LIST(n)) AS c", "k + 1 AS g, COUNT(*) AS c", "*, COUNT(*) AS c",
            "k, WINDOWSTART AS c, COUNT(*) AS m", "k, EXPLODE(COLLECT_LIST(n)) AS c", "k, AS_VALUE(k) AS c, COUNT(*)",
        ];
        string[] endings =
        [
            "", "HAVING c > 1", "GROUP BY k HAVING c > 1", "GROUP BY k, n HAVING c > 1", "GROUP BY g HAVING c > 1",
            "GROUP BY 1 HAVING c > 1", "GROUP BY k HAVING c > 1 AND SUM(n) > 1", "GROUP BY k HAVING SUM(c) > 1",
            "GROUP BY k, k HAVING c > 1", "WHERE c > 1 GROUP BY k HAVING c > 1",
            "WINDOW TUMBLING (SIZE 1 MINUTE) HAVING c > 1", "WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY k HAVING c > 1",
            "WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY k HAVING c > 1 AND WINDOWEND > 1",
        ];
        AssertRoutedLikePlanners(
            from source in sources
            from selection in selections
            from ending in endings
            where ending.Length > 0 || selection.Contains('(', StringComparison.Ordinal)
            select $"SELECT {selection} FROM {source} {ending}");
    }

    [Fact]
    public void An_aggregate_of_a_join_gets_the_view_planner_only_if_the_other_refuses_it()
    {
        string[] pairs =
            ["s s2", "s t", "t s", "t t2", "s s", "bare t", "ws s", "ws ws2", "ws ws3", "ws sessions", "ws wt"];
        string[] kinds = ["JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN"];
        string[] windows = ["", "WITHIN 1 HOUR"];
        string[] conditions =
        [
            "a.k = b.k", "b.k = a.n", "a.k = b.n", "a.big = b.k", "b.k = 1", "a.k < b.k",
            "a.k = b.k JOIN t3 c ON a.k = c.k", "a.k = b.k JOIN t3 c ON b.n = c.k",
        ];
        AssertRoutedLikePlanners(
            from pair in pairs
            let names = pair.Split(' ')
            from kind in kinds
            from window in windows
            from condition in conditions
            select $"SELECT COUNT(*) FROM {names[0]} a {kind} {names[1]} b {window} ON {condition}");
    }

    public void Dispose() => _host.Dispose();

    private static bool Succeeds(Action plan) => Record.Exception(plan) switch
    {
        null => true,
        SqlException => false,
        var other => throw other,
    };

    private void Create(string source) => _engine.Execute(_engine.Parse($"CREATE {source};")[0]);

    private void AssertRoutedLikePlanners(IEnumerable<string> queries)
    {
        var mistakes = new List<string>();
        var plannersUsed = new HashSet<bool>();
        foreach (var text in queries)
        {
            var query = ((Select)_engine.Parse(text)[0]).Query;
            foreach (var isPush in new[] { false, true })
            {
                string? limitation = null;
                var isRouted = Succeeds(
                    () => limitation =
                        ViewRouting.FindPlannerLimitation(query, _engine.Catalog, _engine.Functions, isPush));
                var fitsPlanner = Succeeds(
                    () => new Planner(_engine.Find, _engine.Functions).Plan(query, isForReader: isPush));
                var isRight = fitsPlanner ? isRouted && limitation is null : limitation is not null || !FitsView(text);
                if (!isRight)
                {
                    mistakes.Add($"{text} (push: {isPush}): {limitation ?? "no limitation"}");
                }

                plannersUsed.Add(fitsPlanner);
            }
        }

        Assert.True(mistakes.Count == 0, string.Join('\n', mistakes));
        Assert.Equal(2, plannersUsed.Count);
    }

    private bool FitsView(string query) => Succeeds(() => PlannedView.Of(
        new ViewQuery(query, IsPostgres: false), _engine.Catalog, _engine.Functions, new ViewOptions(_ => 1, null)));
}
