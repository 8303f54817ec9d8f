using System.Collections.Concurrent;
using Microsoft.SqlServer.TransactSql.ScriptDom;

namespace Milena.Connectors.Tests.SqlServer;

/// <summary>Microsoft's parser, with the grammar of SQL Server 2016.</summary>
internal static class TransactSql
{
    private static readonly ConcurrentDictionary<string, TSqlStatement> Cache = [];

    public static TSqlStatement Parse(string statement) => Cache.GetOrAdd(statement, text =>
    {
        var script =
            (TSqlScript)new TSql130Parser(initialQuotedIdentifiers: true).Parse(new StringReader(text), out var errors);
        Assert.True(errors.Count == 0, $"{errors.FirstOrDefault()?.Message} in: {text}");
        return Assert.Single(Assert.Single(script.Batches).Statements);
    });

    public static string TextOf(TSqlFragment part) =>
        string.Concat(
            part.ScriptTokenStream.Take(part.FirstTokenIndex..(part.LastTokenIndex + 1)).Select(token => token.Text));
}
