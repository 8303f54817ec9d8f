using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>Runs the rounds of a <see cref="RecursionNode"/>.</summary>
internal static class Recursion
{
    public static Relation Plan(RecursionNode node, RelationPlanner planner, FunctionCatalog functions, Run run)
    {
        var (terms, workingTable, outer) = node;
        var anchorRows = SetOperation.PlanOperand(terms.First, terms.Columns, planner);
        var previousRound = new List<object?[]>();
        planner.AddNamedQuery(workingTable, Relation.Of(terms.Columns, () => previousRound.ToAsyncEnumerable()));
        var recursiveRows = SetOperation.PlanOperand(terms.Next, terms.Columns, planner);
        var arguments = outer.Arguments.Select(functions.CreateCompiler(new Scope([])).Compile).ToArray();
        var isSelfReferencing = workingTable.ReaderCount > 0;
        var comparer = ValueKeys.CreateComparer(terms.Columns.Select(column => column.Type), functions.Dialect);
        return Relation.Of(terms.Columns, ReadAsync);

        bool ShouldRunRound(long round)
        {
            if (!isSelfReferencing)
            {
                // A plain UNION runs each of its two terms once.
                return round < 2;
            }

            return round == 0 || previousRound.Count > 0;
        }

        async IAsyncEnumerable<object?[]> ReadAsync()
        {
            using var seenMemory = run.OpenReservation();
            // Only the previous round and the current one are kept, so two reservations take turns.
            using var evenRoundMemory = run.OpenReservation();
            using var oddRoundMemory = run.OpenReservation();
            var seen = terms.Operator == SetOperator.Union ? new HashSet<object?[]>(comparer) : null;
            outer.Values = Parts.EvaluateAll(arguments, []);
            for (var round = 0L; ShouldRunRound(round); round++)
            {
                run.Cancellation.ThrowIfCancellationRequested();
                var currentRound = new List<object?[]>();
                var roundMemory = round % 2 == 0 ? evenRoundMemory : oddRoundMemory;
                // Releases the rows of two rounds ago. A reservation can be reused after Dispose.
                roundMemory.Dispose();
                var rowMemory = seen is null ? roundMemory : seenMemory;
                var term = round == 0 ? anchorRows : recursiveRows;
                await foreach (var row in term.Read())
                {
                    var isNew = seen?.Add(row) ?? true;
                    if (isNew)
                    {
                        rowMemory.Add(row);
                        currentRound.Add(row);
                        yield return row;
                    }
                }

                previousRound = currentRound;
            }
        }
    }
}
