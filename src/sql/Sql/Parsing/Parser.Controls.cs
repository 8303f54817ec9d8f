namespace Milena.Sql.Parsing;

/// <content>Parses the statements that control queries and sessions.</content>
internal sealed partial class Parser
{
    /// <returns>Null if the next statement is of another kind.</returns>
    private Statement? TryReadControlStatement()
    {
        if (TryTake("TERMINATE"))
        {
            // Accept TERMINATE QUERY id, the syntax of older ksqlDB versions.
            if (Peek().Kind is TokenKind.Word or TokenKind.QuotedName)
            {
                TryTake("QUERY");
            }

            return new TerminateQuery(ReadQueryIdOrAll());
        }

        if (TryTake("PAUSE"))
        {
            return new PauseQuery(ReadQueryIdOrAll());
        }

        if (TryTake("RESUME"))
        {
            var id = ReadQueryIdOrAll();
            return new ResumeQuery(id) { Choice = id is null ? null : ReadRecoveryChoice() };
        }

        if (TryTake("SET"))
        {
            var name = ReadStringLiteral("the name of a setting");
            Expect("=");
            return new SetProperty(name, ReadStringLiteral("its value"));
        }

        if (TryTake("UNSET"))
        {
            return new SetProperty(ReadStringLiteral("the name of a setting"), Value: null);
        }

        if (TryTake("DEFINE"))
        {
            var name = ReadVariableName();
            Expect("=");
            return new DefineVariable(name, ReadStringLiteral("the value of the variable"));
        }

        if (TryTake("UNDEFINE"))
        {
            return new DefineVariable(ReadVariableName(), Value: null);
        }

        if (Current.Is("RUN"))
        {
            throw Wrong("RUN SCRIPT belongs to the command line, which sends the statements of the file");
        }

        return null;
    }

    private AlterSystem ReadAlterSystem()
    {
        var name = ReadStringLiteral("the name of a setting");
        Expect("=");
        return new AlterSystem(name, ReadStringLiteral("its value"));
    }

    private string? ReadQueryIdOrAll() => TryTake("ALL") ? null : ReadName("the id of a query or ALL");

    /// <summary>Reads the name of a variable, which keeps its case.</summary>
    private string ReadVariableName()
    {
        var start = Current.Start;
        ReadName("the name of a variable");
        return GetTextFrom(start);
    }

    private string ReadStringLiteral(string expectedDescription)
    {
        if (Current.Kind != TokenKind.Text)
        {
            throw Wrong($"expected {expectedDescription} in quotes, and found {Current}");
        }

        return Take().Text;
    }

    private RecoveryChoice? ReadRecoveryChoice()
    {
        if (TryTake("REBUILD"))
        {
            return RecoveryChoice.Rebuild;
        }

        return TryTake("KEEP", "STATE") ? RecoveryChoice.KeepState : null;
    }
}
