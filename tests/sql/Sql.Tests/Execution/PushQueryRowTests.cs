using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Testing;

namespace Milena.Sql.Tests.Execution;

/// <summary>Tests the output columns of a push query, whose rows go to a client instead of a topic.</summary>
public sealed class PushQueryRowTests
{
    private static readonly string[] Statements =
    [
        "CREATE STREAM clicks (id INT KEY, page STRING) WITH (KAFKA_TOPIC='clicks', VALUE_FORMAT='JSON', PARTITIONS=1);",
        "CREATE TABLE people (id INT PRIMARY KEY, name STRING) WITH (KAFKA_TOPIC='people', VALUE_FORMAT='JSON', PARTITIONS=1);",
        "CREATE TABLE visits AS SELECT id, COUNT(*) AS n FROM clicks WINDOW SESSION (5 SECONDS) GROUP BY id;",
    ];

    // For each output column, "keys" has the index of the key that the column holds, or "-" for none.
    [Theory]
    [InlineData("SELECT * FROM clicks EMIT CHANGES;", "ID, PAGE", "0, -")]
    [InlineData("SELECT page, rowtime FROM clicks EMIT CHANGES;", "PAGE, ROWTIME", "-, -")]
    [InlineData("SELECT * FROM visits EMIT CHANGES;", "ID, WINDOWSTART, WINDOWEND, N", "0, -, -, -")]
    [InlineData("SELECT COUNT(*) AS n FROM clicks EMIT CHANGES;", "N", "-")]
    [InlineData("SELECT COUNT(*) AS n FROM clicks GROUP BY page EMIT CHANGES;", "N", "-")]
    [InlineData("SELECT COUNT(*) AS n FROM clicks GROUP BY page HAVING n > 1 EMIT CHANGES;", "N", "-")]
    [InlineData(
        "SELECT COUNT(*) AS n, LEN(page) AS size FROM clicks GROUP BY size HAVING size > n EMIT CHANGES;",
        "N, SIZE",
        "-, 0")]
    [InlineData("SELECT page, id FROM clicks PARTITION BY page EMIT CHANGES;", "PAGE, ID", "0, -")]
    [InlineData(
        "SELECT name, clicks.id AS id, people.id AS person FROM clicks JOIN people ON clicks.id = people.id EMIT CHANGES;",
        "NAME, ID, PERSON",
        "-, 0, 0")]
    public void A_push_query_outputs_exactly_the_selected_columns(string text, string names, string keys)
    {
        using var host = new TestHost();
        var engine = new Engine(host, new Dictionary<string, string>());
        foreach (var statement in Statements.SelectMany(engine.Parse))
        {
            engine.Execute(statement);
        }

        var planned = new Planner(engine.Find, engine.Functions)
            .Plan(((Select)engine.Parse(text).Single()).Query, isForReader: true);

        Assert.Equal(names, string.Join(", ", planned.Names));
        Assert.Equal(
            keys,
            string.Join(
                ", ",
                planned.KeyOfValue.Select(
                    key => key?.ToString(System.Globalization.CultureInfo.InvariantCulture) ?? "-")));
        Assert.Equal(planned.Names.Count, planned.Values.Count);
    }
}
