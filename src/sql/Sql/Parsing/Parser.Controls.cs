namespace Milena.Sql.Parsing;

/// <content>Parses the statements that control queries and sessions.</content>
internal sealed partial class Parser
{
    /// <returns>Null if the next statement is of another kind.</returns>
    private Statement? Control()
    {
        if (TryTake("TERMINATE"))
        {
            // Older versions of ksqlDB had the word QUERY there.
            if (Peek().Kind is TokenKind.Word or TokenKind.QuotedName)
            {
                TryTake("QUERY");
            }

            return new TerminateQuery(QueryOrAll());
        }

        if (TryTake("PAUSE"))
        {
            return new PauseQuery(QueryOrAll());
        }

        if (TryTake("RESUME"))
        {
            return new ResumeQuery(QueryOrAll());
        }

        if (TryTake("SET"))
        {
            var name = Quoted("the name of a setting");
            Expect("=");
            return new SetProperty(name, Quoted("its value"));
        }

        if (TryTake("UNSET"))
        {
            return new SetProperty(Quoted("the name of a setting"), null);
        }

        if (TryTake("DEFINE"))
        {
            var name = Variable();
            Expect("=");
            return new DefineVariable(name, Quoted("the value of the variable"));
        }

        if (TryTake("UNDEFINE"))
        {
            return new DefineVariable(Variable(), null);
        }

        if (Current.Is("RUN"))
        {
            throw Wrong("RUN SCRIPT belongs to the command line, which sends the statements of the file");
        }

        return null;
    }

    private AlterSystem AlterSystem()
    {
        var name = Quoted("the name of a setting");
        Expect("=");
        return new AlterSystem(name, Quoted("its value"));
    }

    private string? QueryOrAll() => TryTake("ALL") ? null : Name("the id of a query or ALL");

    /// <summary>Reads the name of a variable, which keeps its case.</summary>
    private string Variable()
    {
        var start = Current.Start;
        Name("the name of a variable");
        return TextFrom(start);
    }

    private string Quoted(string what)
    {
        if (Current.Kind != TokenKind.Text)
        {
            throw Wrong($"expected {what} in quotes, and found {Current}");
        }

        return Take().Text;
    }
}
