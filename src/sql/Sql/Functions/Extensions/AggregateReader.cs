using System.Reflection;
using System.Runtime.CompilerServices;
using Milena.Sql.Api;

namespace Milena.Sql.Functions.Extensions;

/// <summary>Turns a user-defined class into an overload of an aggregate function.</summary>
internal static class AggregateReader
{
    /// <exception cref="NotSupportedException">
    /// The class is not an aggregate function, or uses types that SQL does not have.
    /// </exception>
    public static (Signature Signature, Func<AggregateCall, Aggregate> Make) Read(Type type)
    {
        var typeArguments = FindBaseTypeArguments(type, typeof(AggregateFunction<,,>))
            ?? throw new NotSupportedException("it has to derive from AggregateFunction");
        if (type.IsAbstract || type.ContainsGenericParameters || type.GetConstructors() is not [var constructor])
        {
            throw new NotSupportedException(
                "it has to be a class with one public constructor, and without type parameters");
        }

        var valueType = typeArguments[0];
        var isTuple = valueType.IsAssignableTo(typeof(ITuple));
        var columns = isTuple ? valueType.GenericTypeArguments : [valueType];
        var literalParameters = constructor.GetParameters();
        var stateType = NetTypes.ToSqlType(typeArguments[1]);
        var resultType = NetTypes.ToSqlType(typeArguments[2]);
        List<SqlType> types = [.. columns.Select(column => NetTypes.ToSqlType(column))];
        var hasUnboundResult = FunctionReader.HasUnboundDecimal(resultType)
            && !types.Exists(FunctionReader.HasUnboundDecimal);
        if (FunctionReader.HasUnboundDecimal(stateType) || hasUnboundResult)
        {
            throw new NotSupportedException(
                "its state or result is a decimal without digits. Put it into a record: record Sum([SqlDecimal(20, 2)] decimal Value)");
        }

        var columnNames = columns.Select((_, index) => columns.Length == 1 ? "value" : $"value{index + 1}");
        var signature = new Signature(
            [.. columnNames, .. literalParameters.Select(literal => literal.Name!)],
            [.. types, .. literalParameters.Select(literal => NetTypes.ToSqlType(literal.ParameterType))],
            resultType,
            IsVariadic: false);
        var createAggregate = typeof(AggregateReader)
            .GetMethod(nameof(CreateAggregate), BindingFlags.NonPublic | BindingFlags.Static)!
            .MakeGenericMethod(typeArguments)
            .CreateDelegate<Func<object, string, Columns, SqlType, SqlType, Aggregate>>();
        return (signature, BindCall);

        Aggregate BindCall(AggregateCall call)
        {
            var values = literalParameters.Select(
                (literal, index) => ReadLiteralArgument(call, columns.Length + index, literal)).ToArray();
            var function = CallUserCode(
                call.Name, () => constructor.Invoke(BindingFlags.DoNotWrapExceptions, null, values, null))!;
            // A decimal result gets the precision and scale of the column.
            signature.Match(call.Types, out var typeBindings);
            return createAggregate(
                function,
                call.Name,
                new Columns(columns, isTuple, call.Types),
                stateType,
                Signature.Bind(resultType, typeBindings));
        }
    }

    private static Type[]? FindBaseTypeArguments(Type type, Type genericBase)
    {
        for (var current = type; current is not null; current = current.BaseType)
        {
            if (current.IsGenericType && current.GetGenericTypeDefinition() == genericBase)
            {
                return current.GenericTypeArguments;
            }
        }

        return null;
    }

    /// <exception cref="SqlException">The argument is an expression.</exception>
    private static object? ReadLiteralArgument(AggregateCall call, int index, ParameterInfo parameter)
    {
        var value = call.Literals[index]
            ?? throw new SqlException(
                $"Argument {index + 1} of {call.Name}, `{parameter.Name}`, has to stand in the statement as a value, and be no expression.");
        var read = NetTypes.CreateReader(parameter.ParameterType);
        var cast = Casts.Find(call.Types[index], NetTypes.ToSqlType(parameter.ParameterType))!;
        return read(cast(value));
    }

    private static Aggregate CreateAggregate<TValue, TState, TResult>(
        object instance, string name, Columns columns, SqlType stateType, SqlType resultType)
    {
        var function = (AggregateFunction<TValue, TState, TResult>)instance;
        var readState = NetTypes.CreateReader(typeof(TState));
        var tableFunction = function as TableAggregateFunction<TValue, TState, TResult>;
        return new Aggregate(
            stateType,
            resultType,
            Initial: CallUserCode(name, () => NetTypes.ToSql(function.Begin(), stateType)),
            Add: WrapUpdate(function.Add),
            Remove: tableFunction is null ? null : WrapUpdate(tableFunction.Remove),
            Finish: state => CallUserCode(name, () => NetTypes.ToSql(function.Finish(ToState(state)), resultType)),
            Merge: (left, right) =>
                CallUserCode(name, () => NetTypes.ToSql(function.Merge(ToState(left), ToState(right)), stateType)));

        TState ToState(object? state) => (TState)readState(state)!;

        Func<object?, object?[], object?> WrapUpdate(Func<TState, TValue, TState> update) => (state, row) =>
        {
            if (!columns.HasRequiredValues(row))
            {
                return state;
            }

            return CallUserCode(
                name, () => NetTypes.ToSql(update(ToState(state), (TValue)columns.Read(row)!), stateType));
        };
    }

    /// <summary>
    /// Calls user code, and fails the query if it throws. A scalar function would return null, but here null would
    /// erase the group's state.
    /// </summary>
    /// <exception cref="SqlException">The function has failed.</exception>
    private static object? CallUserCode(string name, Func<object?> call)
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
    /// <param name="queryTypes">The SQL types of the arguments in the query.</param>
    private sealed class Columns(Type[] types, bool isTuple, IReadOnlyList<SqlType> queryTypes)
    {
        private readonly Func<object?, object?>[] _readers =
            [.. types.Select((type, index) => CreateReader(type, queryTypes[index]))];
        private readonly Type? _tupleType = isTuple
            ? Type.GetType($"System.ValueTuple`{types.Length}")!.MakeGenericType(types)
            : null;

        /// <summary>False if the row has a null for a parameter that is not a nullable value type.</summary>
        public bool HasRequiredValues(object?[] row) =>
            !types.Where((type, index) => row[index] is null && Nullable.GetUnderlyingType(type) is null).Any();

        public object? Read(object?[] row)
        {
            var values = _readers.Select((read, index) => read(row[index])).ToArray();
            return _tupleType is null ? values[0] : Activator.CreateInstance(_tupleType, values);
        }

        private static Func<object?, object?> CreateReader(Type type, SqlType queryType)
        {
            var parameterType = NetTypes.ToSqlType(type);
            var read = NetTypes.CreateReader(type);
            if (FunctionReader.HasUnboundDecimal(parameterType) || Casts.Find(queryType, parameterType) is not { } cast)
            {
                return read;
            }

            return value => read(value is null ? null : cast(value));
        }
    }
}
