using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Types;

namespace Milena.Sql.PullQueries;

/// <summary>The aggregate functions of a pull query.</summary>
internal sealed class Accumulators
{
    private readonly List<Call> _calls = [];
    private readonly List<(string Text, Aggregate Aggregate, Compiled[] Arguments, bool IsDistinct)> _all = [];

    /// <param name="expressions">All expressions that are evaluated for a group.</param>
    /// <exception cref="SqlException">Aggregate functions are nested, or one does not accept its arguments.</exception>
    public Accumulators(IEnumerable<Expression> expressions, Scope scope, FunctionCatalog functions)
    {
        var compiler = new ExpressionCompiler(scope, functions);
        foreach (var call in expressions.SelectMany(expression => expression.All).Where(functions.IsAggregate).Cast<Call>())
        {
            var text = scope.TextOf(call);
            if (_all.Exists(one => one.Text == text))
            {
                continue;
            }

            if (call.Arguments.SelectMany(argument => argument.All).Any(functions.IsAggregate))
            {
                throw new SqlException($"Aggregate functions can not be nested: {call.Name}");
            }

            var arguments = call.Arguments.Select(compiler.Compile).ToArray();
            var aggregate = functions.FindAggregate(call, arguments);
            _calls.Add(call);
            _all.Add((text, aggregate, arguments, call.IsDistinct));
        }
    }

    public IReadOnlyList<SqlType> Types => _all.ConvertAll(one => one.Aggregate.Result);

    /// <returns>-1 if the expression is not one of the aggregate calls.</returns>
    public int IndexOf(string text) => _all.FindIndex(one => one.Text == text);

    /// <summary>The values of a row that the functions get.</summary>
    public object?[][] ArgumentsOf(object?[] row) => [.. _all.Select(one => Array.ConvertAll(one.Arguments, argument => Planner.Try(argument, row)))];

    public Group Begin(object?[] keys) => new(this, keys);

    /// <summary>The aggregation state of one group.</summary>
    public sealed class Group(Accumulators functions, object?[] keys)
    {
        private readonly object?[] _states = [.. functions._all.Select(one => one.Aggregate.Initial)];
        private readonly HashSet<SqlKey>?[] _seen = [.. functions._all.Select(one => one.IsDistinct ? new HashSet<SqlKey>() : null)];

        /// <param name="held">Counts the values that are kept in memory for DISTINCT.</param>
        public void Add(object?[][] arguments, Run.Holding held)
        {
            for (var i = 0; i < _states.Length; i++)
            {
                if (_seen[i] is { } seen)
                {
                    if (!seen.Add(new SqlKey(arguments[i])))
                    {
                        continue;
                    }

                    held.Add();
                }

                _states[i] = functions._all[i].Aggregate.Add(_states[i], arguments[i]);
            }
        }

        /// <summary>The grouping values, the results of the functions, and the bounds of the window.</summary>
        public object?[] Finish(long? start, long? end) =>
            [.. keys, .. functions._all.Select((one, index) => one.Aggregate.Finish(_states[index])), start, end];
    }
}
