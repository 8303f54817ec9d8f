using Milena.Sql.Parsing;
using Milena.Sql.Types;

namespace Milena.Sql.Tests.Parsing;

public sealed class ControlStatementParsingTests
{
    public static TheoryData<string, object> Known => new()
    {
        { "SHOW PROPERTIES", new ShowList(Listed.Properties) },
        { "list functions", new ShowList(Listed.Functions) },
        { "SHOW TYPES", new ShowList(Listed.Types) },
        { "SHOW VARIABLES", new ShowList(Listed.Variables) },
        { "SHOW CONNECTOR PLUGINS", new ShowList(Listed.ConnectorPlugins) },
        { "SHOW CONNECTORS", new ShowConnectors(null) },
        { "SHOW SOURCE CONNECTORS", new ShowConnectors(true) },
        { "LIST SINK CONNECTORS", new ShowConnectors(false) },
        { "SHOW TOPICS", new ShowTopics(false, false) },
        { "SHOW ALL TOPICS EXTENDED", new ShowTopics(true, true) },
        { "SHOW STREAMS", new ShowSources(false, false, false) },
        { "SHOW TABLES EXTENDED", new ShowSources(true, false, true) },
        { "DESCRIBE STREAMS EXTENDED", new ShowSources(false, true, true) },
        { "DESCRIBE TABLES", new ShowSources(true, true, false) },
        { "SHOW QUERIES EXTENDED", new ShowQueries(true) },
        { "DESCRIBE widgets", new DescribeSource("WIDGETS", false) },
        { "DESCRIBE `widgets` EXTENDED", new DescribeSource("widgets", true) },
        { "DESCRIBE EXTENDED widgets", new DescribeSource("WIDGETS", true) },
        { "DESCRIBE extended EXTENDED", new DescribeSource("EXTENDED", true) },
        { "DESCRIBE function", new DescribeSource("FUNCTION", false) },
        { "DESCRIBE FUNCTION replace", new DescribeFunction("REPLACE") },
        { "DESCRIBE CONNECTOR `my-sink`", new DescribeConnector("my-sink") },
        { "EXPLAIN ctas_a_1", new Explain("CTAS_A_1", null) },
        { "PRINT widgets", new PrintTopic("widgets", false, 1, null) },
        { "PRINT 'my.Widgets-1' FROM BEGINNING INTERVAL 5 LIMIT 3", new PrintTopic("my.Widgets-1", true, 5, 3) },
        { "PRINT `Widgets` SAMPLE 2", new PrintTopic("Widgets", false, 2, null) },
        { "TERMINATE csas_a_1", new TerminateQuery("CSAS_A_1") },
        { "TERMINATE QUERY csas_a_1", new TerminateQuery("CSAS_A_1") },
        { "TERMINATE query", new TerminateQuery("QUERY") },
        { "TERMINATE ALL", new TerminateQuery(null) },
        { "PAUSE `CSAS_a_1`", new PauseQuery("CSAS_a_1") },
        { "RESUME ALL", new ResumeQuery(null) },
        { "SET 'auto.offset.reset' = 'earliest'", new SetProperty("auto.offset.reset", "earliest") },
        { "UNSET 'auto.offset.reset'", new SetProperty("auto.offset.reset", null) },
        { "ALTER SYSTEM 'a' = 'b'", new AlterSystem("a", "b") },
        { "DEFINE topicName = 'x y'", new DefineVariable("topicName", "x y") },
        { "UNDEFINE topicName", new DefineVariable("topicName", null) },
        {
            "ASSERT NOT EXISTS SCHEMA SUBJECT 'a-value' ID 3 TIMEOUT 5 SECONDS",
            new AssertSchema("a-value", 3, false, TimeSpan.FromSeconds(5))
        },
        { "DROP CONNECTOR IF EXISTS a", new DropConnector("A", true) },
    };

    [Theory]
    [MemberData(nameof(Known))]
    public void Control_statements_are_parsed(string text, object expected)
    {
        var statement = Assert.Single(Parser.Parse(text + ";", new Dictionary<string, SqlType>()));
        Assert.Equal(text, statement.Text);
        statement.Text = "";
        Assert.Equal(expected, statement);
    }

    [Fact]
    public void Connector_and_topic_properties_are_parsed()
    {
        var connector = Read<CreateConnector>(
            "CREATE SINK CONNECTOR IF NOT EXISTS dw WITH ('connector.class' = 'S3Connector', 'tasks.max' = 2)");
        Assert.Equal(("DW", false, true), (connector.Name, connector.IsSource, connector.IfNotExists));
        Assert.Equal(["S3Connector", 2L], connector.Properties.Values);
        var topic = Read<AssertTopic>("ASSERT TOPIC Widgets WITH (partitions = 3) TIMEOUT 1 MINUTE");
        Assert.Equal(("Widgets", true, TimeSpan.FromMinutes(1)), (topic.Topic, topic.Exists, topic.Timeout));
        Assert.Equal(3L, topic.Properties["PARTITIONS"]);
    }

    [Fact]
    public void The_statement_inside_EXPLAIN_keeps_its_own_text()
    {
        var explained = Assert.IsType<CreateAs>(Read<Explain>("EXPLAIN CREATE STREAM a AS SELECT * FROM b").Explained);
        Assert.Equal("CREATE STREAM a AS SELECT * FROM b", explained.Text);
        Assert.IsType<Select>(Read<Explain>("EXPLAIN SELECT * FROM b EMIT CHANGES").Explained);
    }

    [Theory]
    [InlineData(
        "SHOW FRIENDS",
        "line 1, column 6: expected STREAMS, TABLES, QUERIES, TOPICS, FUNCTIONS, PROPERTIES, TYPES, VARIABLES, CONNECTORS or CONNECTOR PLUGINS, and found 'FRIENDS'.")]
    [InlineData("PRINT my-topic", "line 1, column 9: the name of a topic with '-' in it has to stand in quotes.")]
    [InlineData("PRINT a INTERVAL 0", "line 1, column 19: INTERVAL has to be at least 1.")]
    [InlineData("SET a = 'b'", "line 1, column 5: expected the name of a setting in quotes, and found 'A'.")]
    [InlineData("ASSERT SCHEMA", "line 1, column 14: expected SUBJECT or ID, and found the end.")]
    [InlineData(
        "RUN SCRIPT 'a.sql'",
        "line 1, column 1: RUN SCRIPT belongs to the command line, which sends the statements of the file.")]
    public void Syntax_errors_report_their_position_and_cause(string text, string message) =>
        Assert.Equal(
            message, Assert.Throws<SqlException>(() => Parser.Parse(text, new Dictionary<string, SqlType>())).Message);

    private static T Read<T>(string text)
        where T : Statement => Assert.IsType<T>(Assert.Single(Parser.Parse(text, new Dictionary<string, SqlType>())));
}
