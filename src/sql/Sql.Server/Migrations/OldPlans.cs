using System.Globalization;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Commands;
using Milena.Sql.Server.Recovery;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Migrations;

/// <summary>Converts the plans of releases 0.2.0 to 0.5.0 while the command topic is read.</summary>
/// <remarks>
/// The topic is never rewritten, because a statement's offset is part of its query's id. The result depends only on
/// the topic, so all nodes agree.
/// </remarks>
/// <param name="engine">Has applied all earlier statements.</param>
internal sealed class OldPlans(Engine engine)
{
    /// <summary>Release 0.2.0 calculated with <see cref="decimal"/>.</summary>
    private const int RoundedDigits = 28;

    private static readonly OutdatedState RoundedState =
        new($"release 0.2.0 has rounded its decimals to {RoundedDigits} digits", CanKeepState: true);

    /// <summary>These kinds had their own names only to stop the nodes of the release before.</summary>
    public static SavedPlan ConvertKind(SavedPlan plan) => plan with
    {
        Change = plan.Change switch
        {
            "query-with-exact-literals" => "query",
            "replace-with-exact-literals" => "replace",
            "resume-in-new-groups" => "resume",
            "bound-view" => "view",
            "source-with-encodings" => "source",
            var kind => kind,
        },
    };

    /// <exception cref="SqlException">The release that wrote the plan has skipped the statement.</exception>
    public AddQuery ConvertQuery(AddQuery query, SavedPlan plan)
    {
        if (!plan.ExactNumbers)
        {
            query = ConvertNumbers(query);
        }

        if (!plan.BindsAll)
        {
            // Release 0.2.0 skipped a query that it could not plan, so a later statement may have taken its name.
            query = query with { Planned = PlanQuery(query, query.Query) };
        }

        // Up to 0.4.0, a plan had the ids of some topics, but no marks.
        if (plan is { Logs: null, Begins: not null })
        {
            query = StartOffsets.MarkTopicIds(query, query.SourceNames.Select(engine.Find), plan.View?.TopicId);
        }

        return plan.View is { Version: OldViews.Version } ? OldViews.Convert(query, engine) : query;
    }

    /// <summary>Gives a literal its type of release 0.2.0, with which the state and the sink are stored.</summary>
    private static Literal? ConvertLiteral(Expression part) => part switch
    {
        Literal { Value: int.MinValue } => new Literal((long)int.MinValue),
        Literal { Value: WideDecimal wide } =>
            new Literal(decimal.Parse(wide.ToString(), CultureInfo.InvariantCulture)),
        _ => null,
    };

    /// <summary>A table would keep rounded results for good. A stream only continues with exact ones.</summary>
    private AddQuery ConvertNumbers(AddQuery query)
    {
        query = query with { Query = query.Query.Replace(ConvertLiteral) };
        return query.Sink.IsTable && CalculatesWideDecimals(query) ? query with { Outdated = RoundedState } : query;
    }

    private bool CalculatesWideDecimals(AddQuery query)
    {
        var isFound = false;
        try
        {
            PlanQuery(query, query.Query.Replace(ObserveArithmetic));
            return isFound;
        }
        catch (SqlException e) when (!FailureClassifier.IsTransient(e))
        {
            // The error is reported when the query itself is planned.
            return false;
        }

        Expression? ObserveArithmetic(Expression part)
        {
            if (part is not Binary { Operator: "+" or "-" or "*" or "/" or "%" } binary)
            {
                return null;
            }

            Expression[] operands = [binary.Left.Replace(ObserveArithmetic), binary.Right.Replace(ObserveArithmetic)];
            return new Computed(binary.Operator, operands, compiled =>
            {
                var result = Arithmetic.Compile(binary.Operator, compiled[0], compiled[1]);
                isFound |= result.Type is DecimalType { Precision: > RoundedDigits };
                return result;
            });
        }
    }

    private PlannedQuery PlanQuery(AddQuery change, Query query)
    {
        var functions = change.Settings.With(engine.Settings.Known).Functions;
        var planner = new Planner(engine.Find, functions, alignsStreamToTable: change.AlignsStreamToTable)
        {
            Repartitioning = change.Repartitioning,
        };
        return planner.Plan(query, change.CreatesSink ? null : change.Sink);
    }
}
