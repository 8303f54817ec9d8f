using Milena.Sql.Postgres.Definitions;
using Milena.Sql.Server.Postgres;

namespace Milena.Sql.Integration.Tests.ServerApi.Definitions;

/// <summary>The errors of everyday statements that Milena lacks say what to use instead.</summary>
public sealed class FirstHourAdviceTests
{
    [Theory]
    [InlineData("CREATE DATABASE shop", "CREATE SCHEMA")]
    [InlineData("CREATE EXTENSION pgcrypto", "leave it out")]
    [InlineData("CREATE INDEX ON t (a)", "materialized view")]
    [InlineData("CREATE UNIQUE INDEX ON t (a)", "primary key")]
    [InlineData("CREATE TEMP TABLE t (a int)", "plain table")]
    [InlineData("CREATE TYPE mood AS ENUM ('a')", "CHECK")]
    [InlineData("CREATE TABLE t (LIKE u)", "list the columns")]
    [InlineData("ALTER TABLE t DROP COLUMN a", "INSERT … SELECT")]
    public void A_refused_definition_names_an_alternative(string statement, string advice) =>
        AssertAdvises(() => DefinitionParser.Read(statement), advice);

    [Theory]
    [InlineData("GRANT SELECT ON t TO public", "milena acl")]
    [InlineData("VACUUM", "leave it out")]
    [InlineData("MERGE INTO t USING u ON true WHEN MATCHED THEN DELETE", "ON CONFLICT")]
    [InlineData("SELECT * INTO u FROM t", "INSERT … SELECT")]
    [InlineData("SELECT * FROM t FOR UPDATE", "SERIALIZABLE")]
    [InlineData("COPY t TO 'rows.csv'", @"\copy")]
    public void A_refused_command_names_an_alternative(string statement, string advice) =>
        AssertAdvises(() => StatementReader.Read(statement), advice);

    private static void AssertAdvises(Action read, string advice)
    {
        var error = Assert.Throws<SqlException>(read);

        Assert.Equal(SqlError.FeatureNotSupported, error.State);
        Assert.Contains(advice, error.Message, StringComparison.Ordinal);
    }
}
