using System.Linq.Expressions;
using System.Reflection;

namespace Milena.Schemas.Serdes;

/// <summary>
/// Compiles code that writes a .NET type as data of one schema, so that writing a record needs no reflection. The
/// schema may be the type's own or another one.
/// </summary>
internal sealed class AvroWriterCompiler
{
    private readonly Dictionary<(AvroType, Type), object> _recordWriters = [];
    private readonly Dictionary<(AvroType, Type), string> _mismatches = [];
    private readonly ParameterExpression _encoderParameter = Expression.Parameter(
        typeof(AvroEncoder).MakeByRefType(), "data");

    /// <exception cref="InvalidSchemaException">The type does not fit the schema.</exception>
    public static AvroWrite<T> Compile<T>(AvroType schema, ClrType type) =>
        (AvroWrite<T>)new AvroWriterCompiler().Compile(schema, type, type.ToString());

    private Delegate Compile(AvroType schema, ClrType type, string place)
    {
        var value = Expression.Parameter(type.Declared, "value");
        return Expression.Lambda(
            typeof(AvroWrite<>).MakeGenericType(type.Declared),
            BuildValueWrite(schema, type, value, place),
            value,
            _encoderParameter).Compile();
    }

    /// <param name="value">An expression of the declared type. It is evaluated more than once.</param>
    /// <param name="place">The name of the value in error messages.</param>
    private Expression BuildValueWrite(AvroType schema, ClrType type, Expression value, string place)
    {
        var branches = schema.Kind == AvroKind.Union ? schema.Parts : [schema];
        var nullBranch = branches.ToList().FindIndex(branch => branch.Kind == AvroKind.Null);
        Expression? write = null;
        var problem = "";
        foreach (var i in Enumerable.Range(0, branches.Count).OrderBy(i => RankUnionBranch(branches[i], type.Type)))
        {
            if (i == nullBranch)
            {
                continue;
            }

            try
            {
                write = BuildNonNullWrite(branches[i], type, UnwrapNullable(value, type), place);
                if (schema.Kind == AvroKind.Union)
                {
                    write = Expression.Block(
                        CallEncoder(nameof(AvroEncoder.WriteBranch), Expression.Constant(i)), write);
                }

                break;
            }
            catch (InvalidSchemaException e)
            {
                problem = e.Message;
            }
        }

        if (write is null)
        {
            throw new InvalidSchemaException(problem.Length > 0 ? problem : $"The schema has only null for {place}.");
        }

        if (value.Type.IsValueType && Nullable.GetUnderlyingType(value.Type) is null)
        {
            return write;
        }

        // A reference may be null at run time even if its type is not nullable.
        var isNull = Expression.Equal(value, Expression.Constant(null, value.Type));
        return Expression.IfThenElse(isNull, BuildNullWrite(schema, nullBranch, place), write);
    }

    private static Expression UnwrapNullable(Expression value, ClrType type) =>
        value.Type == type.Type ? value : Expression.Property(value, nameof(Nullable<>.Value));

    private MethodCallExpression BuildNullWrite(AvroType schema, int nullBranch, string place)
    {
        if (nullBranch < 0 || schema.Kind != AvroKind.Union)
        {
            return CallHelper(nameof(CompiledAvroHelpers.ThrowNull), Expression.Constant(place));
        }

        return CallEncoder(nameof(AvroEncoder.WriteBranch), Expression.Constant(nullBranch));
    }

    /// <summary>
    /// Ranks a union branch for a .NET type. Lower ranks are tried first, and go to branches that keep the value
    /// unchanged.
    /// </summary>
    private static int RankUnionBranch(AvroType branch, Type type) => branch.Kind switch
    {
        AvroKind.Record or AvroKind.Enum => RankBranchByName(branch, type),
        AvroKind.Fixed => 1,
        AvroKind.Int => type == typeof(long) || type == typeof(uint) || type.IsEnum ? 1 : 0,
        AvroKind.Double => type == typeof(float) ? 1 : 2,
        AvroKind.Float => type == typeof(float) ? 0 : 3,
        _ => 0,
    };

    /// <summary>
    /// Matches by name, because different records often have the same fields. The short name also counts, because .NET
    /// namespaces usually differ from the schema's.
    /// </summary>
    private static int RankBranchByName(AvroType branch, Type type)
    {
        var fullName = ClrTypes.GetAvroName(type);
        if (branch.Name!.Full == fullName)
        {
            return 0;
        }

        return branch.Name.Name == RemoveNamespace(fullName) ? 1 : 2;
    }

    private static string RemoveNamespace(string name) => name[(name.LastIndexOf('.') + 1)..];

    /// <param name="value">Not null.</param>
    private Expression BuildNonNullWrite(AvroType schema, ClrType type, Expression value, string place) =>
        (schema.Kind, type.Kind) switch
        {
            (AvroKind.Record, ClrKind.Record) => BuildRecordWrite(schema, type.Type, value),
            (AvroKind.Array, ClrKind.List) =>
                BuildCollectionWrite(nameof(CompiledAvroHelpers.WriteList), schema, type.Item!, value, place),
            (AvroKind.Map, ClrKind.Map) =>
                BuildCollectionWrite(nameof(CompiledAvroHelpers.WriteMap), schema, type.Item!, value, place),
            (AvroKind.Enum, ClrKind.Enum) => BuildEnumWrite(schema, type.Type, value, place),
            (AvroKind.Enum, ClrKind.Value) when type.Type == typeof(string) =>
                CallHelper(
                    nameof(CompiledAvroHelpers.WriteSymbol), value, Expression.Constant(schema), _encoderParameter),
            (_, ClrKind.Value or ClrKind.Enum) =>
                BuildPrimitiveWrite(schema, type, value) ?? throw CreateMismatchError(schema, type, place),
            _ => throw CreateMismatchError(schema, type, place),
        };

    private MethodCallExpression BuildRecordWrite(AvroType schema, Type type, Expression value)
    {
        if (_mismatches.TryGetValue((schema, type), out var mismatch))
        {
            throw new InvalidSchemaException(mismatch);
        }

        if (!_recordWriters.TryGetValue((schema, type), out var writer))
        {
            CompiledAvroHelpers.CheckDepth();
            var record = ClrTypes.GetRecord(type);
            // Register the writer before its members are compiled, because the type may be recursive.
            writer = Activator.CreateInstance(typeof(AvroRecordWriter<>).MakeGenericType(type))!;
            _recordWriters[(schema, type)] = writer;
            var body = writer.GetType().GetProperty(nameof(AvroRecordWriter<>.Body))!;
            try
            {
                body.SetValue(writer, CompileFields(schema, record));
            }
            catch (InvalidSchemaException e)
            {
                // A member that compiled successfully may already refer to this writer, so the writer needs a body that
                // fails.
                _mismatches[(schema, type)] = e.Message;
                body.SetValue(
                    writer, Compile(type, Expression.Parameter(type, "value"), [], [BuildFailure(e.Message)]));
                throw;
            }
        }

        return Expression.Call(
            Expression.Constant(writer), nameof(AvroRecordWriter<>.Write), null, value, _encoderParameter);
    }

    private Delegate CompileFields(AvroType schema, ClrRecord record)
    {
        var value = Expression.Parameter(record.Type, "value");
        var variables = new List<ParameterExpression>();
        var steps = new List<Expression>();
        if (schema.Fields.Count == 0)
        {
            steps.Add(CallEncoder(nameof(AvroEncoder.WriteNull)));
        }

        foreach (var field in schema.Fields)
        {
            if (record.FindMember(field.Name, field.Aliases) is { } member)
            {
                // Read the property only once, because it may be computed.
                var variable = Expression.Variable(member.Type.Declared, member.Name);
                variables.Add(variable);
                steps.Add(Expression.Assign(variable, Expression.Property(value, member.Property)));
                steps.Add(
                    BuildValueWrite(field.Type, member.Type, variable, $"{record.Type.Name}.{member.Property.Name}"));
            }
            else if (field.Default is not null)
            {
                var encodedDefault = Expression.Constant(field.DefaultData);
                steps.Add(CallHelper(nameof(CompiledAvroHelpers.WriteEncoded), encodedDefault, _encoderParameter));
            }
            else
            {
                throw new InvalidSchemaException(
                    $"The schema's field '{field.Name}' of '{schema.BranchName}' has no default, and {record.Type.Name} has no such member.");
            }
        }

        return Compile(record.Type, value, variables, steps);
    }

    private Delegate Compile(
        Type type, ParameterExpression value, List<ParameterExpression> variables, List<Expression> steps) =>
        Expression.Lambda(
            typeof(AvroWrite<>).MakeGenericType(type),
            Expression.Block(typeof(void), variables, steps),
            value,
            _encoderParameter).Compile();

    private MethodCallExpression BuildCollectionWrite(
        string method, AvroType schema, ClrType item, Expression value, string place) =>
        Expression.Call(
            typeof(CompiledAvroHelpers), method, [item.Declared],
            value, Expression.Constant(Compile(schema.Parts[0], item, $"An item of {place}")), _encoderParameter);

    private MethodCallExpression BuildEnumWrite(AvroType schema, Type type, Expression value, string place)
    {
        var cases = new List<SwitchCase>();
        foreach (var symbol in AvroTypeSchema.GetEnumSymbols(type).DistinctBy(symbol => symbol.Value))
        {
            var index = BuildSymbolIndex(schema, symbol.Name);
            cases.Add(Expression.SwitchCase(index, Expression.Constant(symbol.Value, type)));
        }

        var defaultCase = BuildFailure($"{place} has a value that {type.Name} does not name.");
        return CallEncoder(nameof(AvroEncoder.WriteLong), Expression.Switch(value, defaultCase, cases.ToArray()));
    }

    private static Expression BuildSymbolIndex(AvroType schema, string symbol)
    {
        var index = schema.FindSymbol(symbol);
        if (index >= 0)
        {
            return Expression.Constant((long)index);
        }

        return BuildFailure($"The schema's enum '{schema.BranchName}' has no symbol '{symbol}'.");
    }

    /// <returns>Null if the .NET type cannot be converted to this Avro type.</returns>
    private Expression? BuildPrimitiveWrite(AvroType schema, ClrType type, Expression value)
    {
        var source = type.Type;
        if (source == typeof(decimal))
        {
            return BuildDecimalWrite(schema, value);
        }

        if (source == typeof(Guid))
        {
            return BuildGuidWrite(schema, value);
        }

        if (source == typeof(DateOnly))
        {
            return AvroLogical.IsDate(schema)
                ? BuildLongWrite(CallHelper(nameof(CompiledAvroHelpers.ToEpochDays), value))
                : null;
        }

        var isTimeOfDay = source == typeof(TimeOnly) || source == typeof(TimeSpan);
        if (isTimeOfDay || source == typeof(DateTime) || source == typeof(DateTimeOffset))
        {
            if (AvroLogical.GetTicksPerUnit(schema, isTimeOfDay) is not { } unit)
            {
                return null;
            }

            return BuildLongWrite(CallHelper(nameof(CompiledAvroHelpers.UnitsOf), value, Expression.Constant(unit)));
        }

        var isFloatingPoint = source == typeof(float) || source == typeof(double);
        var isIntegerPrimitive = source.IsPrimitive && source != typeof(bool) && !isFloatingPoint;
        var isInteger = source.IsEnum || isIntegerPrimitive;
        return schema.Kind switch
        {
            AvroKind.Boolean when source == typeof(bool) => CallEncoder(nameof(AvroEncoder.WriteBoolean), value),
            AvroKind.Long when isInteger => BuildLongWrite(value),
            AvroKind.Int when source == typeof(int) => BuildLongWrite(value),
            AvroKind.Int when isInteger => BuildLongWrite(Expression.ConvertChecked(value, typeof(int))),
            AvroKind.Float when source == typeof(float) || isInteger =>
                CallEncoder(nameof(AvroEncoder.WriteFloat), Expression.Convert(value, typeof(float))),
            AvroKind.Double when isFloatingPoint || isInteger =>
                CallEncoder(nameof(AvroEncoder.WriteDouble), Expression.Convert(value, typeof(double))),
            AvroKind.String when source == typeof(string) =>
                CallHelper(nameof(CompiledAvroHelpers.WriteString), value, _encoderParameter),
            AvroKind.Bytes when source == typeof(byte[]) =>
                CallHelper(nameof(CompiledAvroHelpers.WriteBytes), value, _encoderParameter),
            AvroKind.Fixed when source == typeof(byte[]) =>
                CallHelper(
                    nameof(CompiledAvroHelpers.WriteFixed), value, Expression.Constant(schema.Size), _encoderParameter),
            _ => null,
        };
    }

    private MethodCallExpression? BuildDecimalWrite(AvroType schema, Expression value)
    {
        if (AvroLogical.GetPrecisionAndScale(schema) is not { } digits)
        {
            return null;
        }

        var precision = Expression.Constant(digits.Precision);
        var scale = Expression.Constant(digits.Scale);
        if (schema.Kind == AvroKind.Bytes)
        {
            var bytes = CallHelper(nameof(CompiledAvroHelpers.BytesOf), value, precision, scale);
            return CallHelper(nameof(CompiledAvroHelpers.WriteBytes), bytes, _encoderParameter);
        }

        var size = Expression.Constant(schema.Size);
        var fixedBytes = CallHelper(nameof(CompiledAvroHelpers.BytesOf), value, precision, scale, size);
        return CallHelper(nameof(CompiledAvroHelpers.WriteEncoded), fixedBytes, _encoderParameter);
    }

    private MethodCallExpression? BuildGuidWrite(AvroType schema, Expression value)
    {
        if (!AvroLogical.IsGuid(schema))
        {
            return null;
        }

        if (schema.Kind == AvroKind.String)
        {
            var text = CallHelper(nameof(CompiledAvroHelpers.TextOf), value);
            return CallHelper(nameof(CompiledAvroHelpers.WriteString), text, _encoderParameter);
        }

        var bytes = CallHelper(nameof(CompiledAvroHelpers.BytesOf), value);
        return CallHelper(nameof(CompiledAvroHelpers.WriteEncoded), bytes, _encoderParameter);
    }

    private MethodCallExpression BuildLongWrite(Expression value) =>
        CallEncoder(nameof(AvroEncoder.WriteLong), Expression.Convert(value, typeof(long)));

    private MethodCallExpression CallEncoder(string method, params Expression[] arguments) =>
        Expression.Call(
            _encoderParameter,
            typeof(AvroEncoder).GetMethod(method, BindingFlags.Public | BindingFlags.Instance)!,
            arguments);

    private static MethodCallExpression CallHelper(string method, params Expression[] arguments) =>
        Expression.Call(typeof(CompiledAvroHelpers), method, typeArguments: null, arguments);

    private static MethodCallExpression BuildFailure(string problem) =>
        Expression.Call(
            typeof(CompiledAvroHelpers),
            nameof(CompiledAvroHelpers.Fail),
            [typeof(long)],
            Expression.Constant(problem));

    private static InvalidSchemaException CreateMismatchError(AvroType schema, ClrType type, string place)
    {
        var suffix = schema.Properties.GetValueOrDefault("logicalType") is { } logical ? $" ({logical.Text})" : "";
        return new($"{place} is of the type {type}, and the schema has '{schema.BranchName}'{suffix} there.");
    }
}
