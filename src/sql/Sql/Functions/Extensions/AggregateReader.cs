using System.Reflection;
using System.Runtime.CompilerServices;
using Milena.Sql.Api;

namespace Milena.Sql.Functions.Extensions;

/// <summary>Turns a user-defined class into an overload of an aggregate function.</summary>
internal static class AggregateReader
{
    /// <exception cref="NotSupportedException">The class is not an aggregate function, or uses types that SQL does not have.</exception>
    public static (Signature Signature, Func<AggregateCall, Aggregate> Make) Read(Type type)
    {
        var kinds = KindOf(type, typeof(AggregateFunction<,,>)) ?? throw new NotSupportedException("it has to derive from AggregateFunction");
        if (type.IsAbstract || type.ContainsGenericParameters || type.GetConstructors() is not [var constructor])
        {
            throw new NotSupportedException("it has to be a class with one public constructor, and without type parameters");
        }

        var isTuple = kinds[0].IsAssignableTo(typeof(ITuple));
        var columns = isTuple ? kinds[0].GenericTypeArguments : [kinds[0]];
        var literals = constructor.GetParameters();
        var state = NetTypes.Of(kinds[1]);
        var result = NetTypes.Of(kinds[2]);
        List<SqlType> types = [.. columns.Select(column => NetTypes.Of(column))];
        if (FunctionReader.HasAnyDecimal(state) || (FunctionReader.HasAnyDecimal(result) && !types.Exists(FunctionReader.HasAnyDecimal)))
        {
            throw new NotSupportedException(
                "its state or result is a decimal without digits. Put it into a record: record Sum([SqlDecimal(20, 2)] decimal Value)");
        }

        var signature = new Signature(
            [.. columns.Select((_, index) => columns.Length == 1 ? "value" : $"value{index + 1}"), .. literals.Select(literal => literal.Name!)],
            [.. types, .. literals.Select(literal => NetTypes.Of(literal.ParameterType))],
            result,
            IsVariadic: false);
        var make = typeof(AggregateReader)
            .GetMethod(nameof(Make), BindingFlags.NonPublic | BindingFlags.Static)!
            .MakeGenericMethod(kinds)
            .CreateDelegate<Func<object, string, Columns, SqlType, SqlType, Aggregate>>();
        return (signature, Call);

        Aggregate Call(AggregateCall call)
        {
            var values = literals.Select((literal, index) => LiteralOf(call, columns.Length + index, literal)).ToArray();
            var function = Try(call.Name, () => constructor.Invoke(BindingFlags.DoNotWrapExceptions, null, values, null))!;
            // A decimal result gets the precision and scale of the column.
            signature.Match(call.Types, out var bound);
            return make(function, call.Name, new Columns(columns, isTuple, call.Types), state, Signature.Bind(result, bound));
        }
    }

    private static Type[]? KindOf(Type? type, Type kind) =>
        type is null ? null : type.IsGenericType && type.GetGenericTypeDefinition() == kind ? type.GenericTypeArguments : KindOf(type.BaseType, kind);

    /// <exception cref="SqlException">The argument is an expression.</exception>
    private static object? LiteralOf(AggregateCall call, int index, ParameterInfo parameter)
    {
        var value = call.Literals[index]
            ?? throw new SqlException(
                $"Argument {index + 1} of {call.Name}, `{parameter.Name}`, has to stand in the statement as a value, and be no expression.");
        return NetTypes.Reader(parameter.ParameterType)(Casts.Find(call.Types[index], NetTypes.Of(parameter.ParameterType))!(value));
    }

    private static Aggregate Make<TValue, TState, TResult>(object instance, string name, Columns columns, SqlType stateType, SqlType resultType)
    {
        var function = (AggregateFunction<TValue, TState, TResult>)instance;
        var readState = NetTypes.Reader(typeof(TState));
        TState StateOf(object? state) => (TState)readState(state)!;
        Func<object?, object?[], object?> Change(Func<TState, TValue, TState> change) =>
            (state, row) =>
                columns.HasAll(row) ? Try(name, () => NetTypes.ToSql(change(StateOf(state), (TValue)columns.Read(row)!), stateType)) : state;
        return new Aggregate(
            stateType,
            resultType,
            Try(name, () => NetTypes.ToSql(function.Begin(), stateType)),
            Change(function.Add),
            function is TableAggregateFunction<TValue, TState, TResult> ofTables ? Change(ofTables.Remove) : null,
            state => Try(name, () => NetTypes.ToSql(function.Finish(StateOf(state)), resultType)),
            (left, right) => Try(name, () => NetTypes.ToSql(function.Merge(StateOf(left), StateOf(right)), stateType)));
    }

    /// <summary>
    /// Calls user code, and fails the query if it throws. A scalar function would return null, but here null would erase the group's state.
    /// </summary>
    /// <exception cref="SqlException">The function has failed.</exception>
    private static object? Try(string name, Func<object?> call)
    {
        try
        {
            return call();
        }
        catch (Exception e)
        {
            throw new SqlException($"The aggregate function {name} has failed: {e.Message}", e);
        }
    }

    /// <summary>Converts the argument columns to the function's input value. Several columns become a tuple.</summary>
    /// <param name="given">Their types in the query.</param>
    private sealed class Columns(Type[] types, bool isTuple, IReadOnlyList<SqlType> given)
    {
        private readonly Func<object?, object?>[] _readers = [.. types.Select((type, index) =>
        {
            var wanted = NetTypes.Of(type);
            var read = NetTypes.Reader(type);
            var cast = FunctionReader.HasAnyDecimal(wanted) ? null : Casts.Find(given[index], wanted);
            return cast is null ? read : value => read(value is null ? null : cast(value));
        })];
        private readonly Type? _tuple = isTuple ? Type.GetType($"System.ValueTuple`{types.Length}")!.MakeGenericType(types) : null;

        public bool HasAll(object?[] row) => !types.Where((type, index) => row[index] is null && Nullable.GetUnderlyingType(type) is null).Any();

        public object? Read(object?[] row)
        {
            var values = _readers.Select((read, index) => read(row[index])).ToArray();
            return _tuple is null ? values[0] : Activator.CreateInstance(_tuple, values);
        }
    }
}
