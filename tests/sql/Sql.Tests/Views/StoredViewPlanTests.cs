using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using Milena.Sql.Dialects;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Testing;
using Milena.Sql.Tests.PullQueries;
using Milena.Sql.Views;
using Milena.Streams;

namespace Milena.Sql.Tests.Views;

/// <summary>
/// A stored view is planned from its text at each start, and continues with its state. So each query of
/// <c>stored-plans.txt</c> must keep the steps, row layouts, keys and names that it has in both layouts.
/// </summary>
public sealed class StoredViewPlanTests
{
    private const string Sources = """
        CREATE STREAM s (k INT, g STRING, v BIGINT, t TIMESTAMP)
          WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1, TIMESTAMP='t');
        CREATE STREAM r (k INT, g STRING, v BIGINT, t TIMESTAMP)
          WITH (KAFKA_TOPIC='r', VALUE_FORMAT='JSON', PARTITIONS=1, TIMESTAMP='t');
        CREATE TABLE u (id INT PRIMARY KEY, k INT, g STRING, v BIGINT, t TIMESTAMP)
          WITH (KAFKA_TOPIC='u', VALUE_FORMAT='JSON', PARTITIONS=1);
        """;

    [Fact]
    public void Each_query_keeps_its_plan()
    {
        var engine = CreateEngine();
        var lines = File.ReadLines(Path.Combine(AppContext.BaseDirectory, "Views", "stored-plans.txt"))
            .Where(line => !line.StartsWith('#'))
            .ToList();
        var changed = new List<string>();
        foreach (var parts in lines.Select(line => line.Split(' ', 3)))
        {
            var plans = Enum.GetValues<ViewLayout>()
                .Select(layout => PlanView(engine, parts[2], isPostgres: parts[1] == "postgres", layout));
            var description = string.Join('\n', plans.Select(Describe));
            var hash = Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(description)))[..8];
            if (hash != parts[0])
            {
                changed.Add($"{hash} {parts[1]} {parts[2]}\n{description}");
            }
        }

        Assert.True(changed.Count == 0, string.Join("\n\n", changed));
        Assert.True(lines.Count > 100);
    }

    private static Engine CreateEngine()
    {
        using var host = new TestHost();
        var engine = new Engine(host, new Dictionary<string, string>());
        engine.Parse(Sources).ToList().ForEach(engine.Execute);
        return engine;
    }

    private static ViewPlan PlanView(Engine engine, string sql, bool isPostgres, ViewLayout layout)
    {
        IDialect dialect = isPostgres ? new PgDialect(PlainSession.Of(engine.Catalog)) : KsqlDialect.Instance;
        var select = isPostgres ? PgParser.ParseSelect(sql) : (Select)engine.Parse($"{sql};")[0];
        var partitions = new Dictionary<string, int> { ["s"] = 2, ["r"] = 3, ["u"] = 2 };
        var query = new ViewQuery(sql, isPostgres);
        var saved = new SavedView(query, TimeSpan.FromSeconds(5), MovesKeys: true, partitions, []) { Layout = layout };
        return ViewPlan.Of(
            select.Expression!,
            FunctionCatalog.Standard.With(dialect),
            reference => dialect.FindSource(reference, engine.Catalog),
            saved.ToOptions());
    }

    private static string Describe(ViewPlan plan)
    {
        var builder = new StreamsBuilder();
        plan.Build(builder);
        var topology = builder.Build();
        List<string> lines =
        [
            $"key {string.Join(',', plan.Keys.Select(column => $"{column.Name} {column.Type}"))}",
            $"value {string.Join(',', plan.Values.Select(column => $"{column.Name} {column.Type}"))}",
            $"sources {string.Join(',', plan.Sources.Select(source => source.Name))}",
            $"stores {string.Join(',', topology.Stores.Keys)}",
            $"topics {string.Join(',', topology.InternalTopics.Select(topic => $"{topic.Key} {topic.Value}"))}",
        ];
        AddSteps(GetRoot(plan), lines, []);
        return string.Join('\n', lines);
    }

    /// <summary>A step with state stores the needed columns of its inputs.</summary>
    private static void AddSteps(ViewNode node, List<string> lines, HashSet<ViewNode> seen)
    {
        if (!seen.Add(node))
        {
            return;
        }

        if (node.Title is not null || node.StateDescription is not null)
        {
            var stored = node.StateDescription is null ? [] : node.Inputs;
            lines.Add($"{node.Title?.Split(' ')[0]} {string.Join(" <- ", stored.Prepend(node).Select(DescribeRows))}");
        }

        foreach (var input in node.Inputs)
        {
            AddSteps(input, lines, seen);
        }
    }

    private static string DescribeRows(ViewNode node)
    {
        var columns = node.NeededColumns.Select(
            index => $"{index}:{node.Scope.Columns[index].Type}:{node.Facts[index].SlackMs}");
        var keys = node.Keys.Select(key => string.Join('+', key.Columns));
        return $"{node.Width} ({string.Join(',', columns)}) unique ({string.Join(',', keys)})";
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_root")]
    private static extern ref ViewNode GetRoot(ViewPlan plan);
}
