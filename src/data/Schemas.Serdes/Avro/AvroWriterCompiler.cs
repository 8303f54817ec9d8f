using System.Linq.Expressions;
using System.Reflection;

namespace Milena.Schemas.Serdes;

/// <summary>
/// Compiles code that writes a .NET type as data of one schema, so that writing a record needs no reflection. The schema may be the
/// type's own or another one.
/// </summary>
internal sealed class AvroWriterCompiler
{
    private readonly Dictionary<(AvroType, Type), object> _records = [];
    private readonly Dictionary<(AvroType, Type), string> _mismatches = [];
    private readonly ParameterExpression _data = Expression.Parameter(typeof(AvroEncoder).MakeByRefType(), "data");

    /// <exception cref="InvalidSchemaException">The type does not fit the schema.</exception>
    public static AvroWrite<T> Compile<T>(AvroType schema, ClrType type) =>
        (AvroWrite<T>)new AvroWriterCompiler().Compile(schema, type, type.ToString());

    private Delegate Compile(AvroType schema, ClrType type, string place)
    {
        var value = Expression.Parameter(type.Declared, "value");
        return Expression.Lambda(typeof(AvroWrite<>).MakeGenericType(type.Declared), Write(schema, type, value, place), value, _data).Compile();
    }

    /// <param name="value">An expression of the declared type. It is evaluated more than once.</param>
    /// <param name="place">The name of the value in error messages.</param>
    private Expression Write(AvroType schema, ClrType type, Expression value, string place)
    {
        var branches = schema.Kind == AvroKind.Union ? schema.Parts : [schema];
        var nullBranch = branches.ToList().FindIndex(branch => branch.Kind == AvroKind.Null);
        Expression? write = null;
        var problem = "";
        foreach (var i in Enumerable.Range(0, branches.Count).OrderBy(i => RankOf(branches[i], type.Type)))
        {
            if (i == nullBranch)
            {
                continue;
            }

            try
            {
                write = WriteValue(branches[i], type, UnwrapNullable(value, type), place);
                if (schema.Kind == AvroKind.Union)
                {
                    write = Expression.Block(Call(nameof(AvroEncoder.WriteBranch), Expression.Constant(i)), write);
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
            return Values(nameof(CompiledAvroHelpers.ThrowNull), Expression.Constant(place));
        }

        return Call(nameof(AvroEncoder.WriteBranch), Expression.Constant(nullBranch));
    }

    /// <summary>Ranks the union branches for a .NET type. Branches that keep the value unchanged come first.</summary>
    private static int RankOf(AvroType branch, Type type) => branch.Kind switch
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
        var fullName = ClrTypes.NameOf(type);
        if (branch.Name!.Full == fullName)
        {
            return 0;
        }

        return branch.Name.Name == ShortNameOf(fullName) ? 1 : 2;
    }

    private static string ShortNameOf(string name) => name[(name.LastIndexOf('.') + 1)..];

    /// <param name="value">Not null.</param>
    private Expression WriteValue(AvroType schema, ClrType type, Expression value, string place) => (schema.Kind, type.Kind) switch
    {
        (AvroKind.Record, ClrKind.Record) => WriteRecord(schema, type.Type, value),
        (AvroKind.Array, ClrKind.List) => WriteItems(nameof(CompiledAvroHelpers.WriteList), schema, type.Item!, value, place),
        (AvroKind.Map, ClrKind.Map) => WriteItems(nameof(CompiledAvroHelpers.WriteMap), schema, type.Item!, value, place),
        (AvroKind.Enum, ClrKind.Enum) => WriteSymbol(schema, type.Type, value, place),
        (AvroKind.Enum, ClrKind.Value) when type.Type == typeof(string) =>
            Values(nameof(CompiledAvroHelpers.WriteSymbol), value, Expression.Constant(schema), _data),
        (_, ClrKind.Value or ClrKind.Enum) => WritePrimitive(schema, type, value) ?? throw Mismatch(schema, type, place),
        _ => throw Mismatch(schema, type, place),
    };

    private MethodCallExpression WriteRecord(AvroType schema, Type type, Expression value)
    {
        if (_mismatches.TryGetValue((schema, type), out var mismatch))
        {
            throw new InvalidSchemaException(mismatch);
        }

        if (!_records.TryGetValue((schema, type), out var writer))
        {
            CompiledAvroHelpers.CheckDepth();
            var record = ClrTypes.RecordOf(type);
            // Register the writer before its members are compiled, because the type may be recursive.
            writer = Activator.CreateInstance(typeof(AvroRecordWriter<>).MakeGenericType(type))!;
            _records[(schema, type)] = writer;
            var body = writer.GetType().GetProperty(nameof(AvroRecordWriter<>.Body))!;
            try
            {
                body.SetValue(writer, CompileFields(schema, record));
            }
            catch (InvalidSchemaException e)
            {
                // A member that compiled successfully may already refer to this writer, so the writer needs a body that fails.
                _mismatches[(schema, type)] = e.Message;
                body.SetValue(writer, Compile(type, Expression.Parameter(type, "value"), [], [Fail(e.Message)]));
                throw;
            }
        }

        return Expression.Call(Expression.Constant(writer), nameof(AvroRecordWriter<>.Write), null, value, _data);
    }

    private Delegate CompileFields(AvroType schema, ClrRecord record)
    {
        var value = Expression.Parameter(record.Type, "value");
        var variables = new List<ParameterExpression>();
        var steps = new List<Expression>();
        if (schema.Fields.Count == 0)
        {
            steps.Add(Call(nameof(AvroEncoder.WriteNull)));
        }

        foreach (var field in schema.Fields)
        {
            if (record.Find(field.Name, field.Aliases) is { } member)
            {
                // Read the property only once, because it may be computed.
                var variable = Expression.Variable(member.Type.Declared, member.Name);
                variables.Add(variable);
                steps.Add(Expression.Assign(variable, Expression.Property(value, member.Property)));
                steps.Add(Write(field.Type, member.Type, variable, $"{record.Type.Name}.{member.Property.Name}"));
            }
            else if (field.Default is not null)
            {
                var encodedDefault = Expression.Constant(field.DefaultData);
                steps.Add(Values(nameof(CompiledAvroHelpers.WriteEncoded), encodedDefault, _data));
            }
            else
            {
                throw new InvalidSchemaException(
                    $"The schema's field '{field.Name}' of '{schema.BranchName}' has no default, and {record.Type.Name} has no such member.");
            }
        }

        return Compile(record.Type, value, variables, steps);
    }

    private Delegate Compile(Type type, ParameterExpression value, List<ParameterExpression> variables, List<Expression> steps) =>
        Expression.Lambda(typeof(AvroWrite<>).MakeGenericType(type), Expression.Block(typeof(void), variables, steps), value, _data).Compile();

    private MethodCallExpression WriteItems(string method, AvroType schema, ClrType item, Expression value, string place) =>
        Expression.Call(
            typeof(CompiledAvroHelpers), method, [item.Declared],
            value, Expression.Constant(Compile(schema.Parts[0], item, $"An item of {place}")), _data);

    private MethodCallExpression WriteSymbol(AvroType schema, Type type, Expression value, string place)
    {
        var cases = new List<SwitchCase>();
        foreach (var symbol in AvroTypeSchema.SymbolsOf(type).DistinctBy(symbol => symbol.Value))
        {
            var index = BuildSymbolIndex(schema, symbol.Name);
            cases.Add(Expression.SwitchCase(index, Expression.Constant(symbol.Value, type)));
        }

        var defaultCase = Fail($"{place} has a value that {type.Name} does not name.");
        return Call(nameof(AvroEncoder.WriteLong), Expression.Switch(value, defaultCase, cases.ToArray()));
    }

    private static Expression BuildSymbolIndex(AvroType schema, string symbol)
    {
        var index = schema.FindSymbol(symbol);
        if (index >= 0)
        {
            return Expression.Constant((long)index);
        }

        return Fail($"The schema's enum '{schema.BranchName}' has no symbol '{symbol}'.");
    }

    /// <returns>Null if the .NET type cannot be converted to this Avro type.</returns>
    private Expression? WritePrimitive(AvroType schema, ClrType type, Expression value)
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
            return AvroLogical.IsDate(schema) ? WriteLong(Values(nameof(CompiledAvroHelpers.DaysOf), value)) : null;
        }

        var isTimeOfDay = source == typeof(TimeOnly) || source == typeof(TimeSpan);
        if (isTimeOfDay || source == typeof(DateTime) || source == typeof(DateTimeOffset))
        {
            if (AvroLogical.UnitOf(schema, isTimeOfDay) is not { } unit)
            {
                return null;
            }

            return WriteLong(Values(nameof(CompiledAvroHelpers.UnitsOf), value, Expression.Constant(unit)));
        }

        var isFloatingPoint = source == typeof(float) || source == typeof(double);
        var isIntegerPrimitive = source.IsPrimitive && source != typeof(bool) && !isFloatingPoint;
        var isInteger = source.IsEnum || isIntegerPrimitive;
        return schema.Kind switch
        {
            AvroKind.Boolean when source == typeof(bool) => Call(nameof(AvroEncoder.WriteBoolean), value),
            AvroKind.Long when isInteger => WriteLong(value),
            AvroKind.Int when source == typeof(int) => WriteLong(value),
            AvroKind.Int when isInteger => WriteLong(Expression.ConvertChecked(value, typeof(int))),
            AvroKind.Float when source == typeof(float) || isInteger => Call(nameof(AvroEncoder.WriteFloat), Expression.Convert(value, typeof(float))),
            AvroKind.Double when isFloatingPoint || isInteger =>
                Call(nameof(AvroEncoder.WriteDouble), Expression.Convert(value, typeof(double))),
            AvroKind.String when source == typeof(string) => Values(nameof(CompiledAvroHelpers.WriteString), value, _data),
            AvroKind.Bytes when source == typeof(byte[]) => Values(nameof(CompiledAvroHelpers.WriteBytes), value, _data),
            AvroKind.Fixed when source == typeof(byte[]) =>
                Values(nameof(CompiledAvroHelpers.WriteFixed), value, Expression.Constant(schema.Size), _data),
            _ => null,
        };
    }

    private MethodCallExpression? BuildDecimalWrite(AvroType schema, Expression value)
    {
        if (AvroLogical.DigitsOf(schema) is not { } digits)
        {
            return null;
        }

        var precision = Expression.Constant(digits.Precision);
        var scale = Expression.Constant(digits.Scale);
        if (schema.Kind == AvroKind.Bytes)
        {
            var bytes = Values(nameof(CompiledAvroHelpers.BytesOf), value, precision, scale);
            return Values(nameof(CompiledAvroHelpers.WriteBytes), bytes, _data);
        }

        var size = Expression.Constant(schema.Size);
        var fixedBytes = Values(nameof(CompiledAvroHelpers.BytesOf), value, precision, scale, size);
        return Values(nameof(CompiledAvroHelpers.WriteEncoded), fixedBytes, _data);
    }

    private MethodCallExpression? BuildGuidWrite(AvroType schema, Expression value)
    {
        if (!AvroLogical.IsGuid(schema))
        {
            return null;
        }

        if (schema.Kind == AvroKind.String)
        {
            var text = Values(nameof(CompiledAvroHelpers.TextOf), value);
            return Values(nameof(CompiledAvroHelpers.WriteString), text, _data);
        }

        var bytes = Values(nameof(CompiledAvroHelpers.BytesOf), value);
        return Values(nameof(CompiledAvroHelpers.WriteEncoded), bytes, _data);
    }

    private MethodCallExpression WriteLong(Expression value) => Call(nameof(AvroEncoder.WriteLong), Expression.Convert(value, typeof(long)));

    private MethodCallExpression Call(string method, params Expression[] arguments) =>
        Expression.Call(_data, typeof(AvroEncoder).GetMethod(method, BindingFlags.Public | BindingFlags.Instance)!, arguments);

    private static MethodCallExpression Values(string method, params Expression[] arguments) =>
        Expression.Call(typeof(CompiledAvroHelpers), method, null, arguments);

    private static MethodCallExpression Fail(string problem) =>
        Expression.Call(typeof(CompiledAvroHelpers), nameof(CompiledAvroHelpers.Fail), [typeof(long)], Expression.Constant(problem));

    private static InvalidSchemaException Mismatch(AvroType schema, ClrType type, string place)
    {
        var suffix = schema.Properties.GetValueOrDefault("logicalType") is { } logical ? $" ({logical.Text})" : "";
        return new($"{place} is of the type {type}, and the schema has '{schema.BranchName}'{suffix} there.");
    }
}
