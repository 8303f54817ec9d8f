using Milena.Platform;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Entities;

/// <summary>Formats a statement for responses, errors and logs, with potentially secret values masked.</summary>
internal static class RedactedText
{
    public static string Of(Statement statement) => statement switch
    {
        CreateConnector create => RedactCreateConnector(create),
        InsertValues insert => RedactInsert(insert),
        AlterSystem alter when Redactor.IsSecret(alter.Name, alter.Value) =>
            $"ALTER SYSTEM '{alter.Name}'='{Redactor.Hidden}';",
        _ => statement.Text + ";",
    };

    private static string RedactCreateConnector(CreateConnector create)
    {
        var kind = create.IsSource ? "SOURCE" : "SINK";
        var ifNotExists = create.IfNotExists ? "IF NOT EXISTS " : "";
        var properties = string.Join(", ", create.Properties.Select(RedactProperty));
        return $"CREATE {kind} CONNECTOR {ifNotExists}`{create.Name}` WITH ({properties});";
    }

    private static string RedactInsert(InsertValues insert)
    {
        var values = string.Join(", ", insert.Values.Select(_ => "'[value]'"));
        if (insert.Columns.Count == 0)
        {
            return $"INSERT INTO `{insert.Name}` VALUES ({values});";
        }

        var columns = string.Join(", ", insert.Columns.Select(column => $"`{column}`"));
        return $"INSERT INTO `{insert.Name}` ({columns}) VALUES ({values});";
    }

    private static string RedactProperty(KeyValuePair<string, object?> property)
    {
        var isClassName = property.Key.Equals("connector.class", StringComparison.OrdinalIgnoreCase);
        var value = isClassName ? property.Value : "[string]";
        return $"'{property.Key}'='{value}'";
    }
}
