using System.Linq.Expressions;
using System.Reflection;

namespace Milena.Schemas.Serdes;

/// <summary>Compiles code that reads data of one schema as a .NET type, so that reading a record needs no reflection.</summary>
/// <remarks>
/// Follows Avro's schema resolution, with the .NET type in place of the reader's schema. It is more lenient if no data is lost: record names are not
/// compared, field names are compared ignoring case, and a long may be read as an int if it fits.
/// </remarks>
internal sealed class AvroReaderCompiler
{
    private readonly Dictionary<(AvroType, Type), object> _records = [];
    private readonly Dictionary<(AvroType, Type), string> _mismatches = [];
    private readonly Dictionary<AvroType, AvroSkipper> _skippers = [];
    private readonly ParameterExpression _data = Expression.Parameter(typeof(AvroDecoder).MakeByRefType(), "data");

    /// <exception cref="InvalidSchemaException">No data of the schema can be read as the type.</exception>
    public static AvroRead<T> Compile<T>(AvroType writer, ClrType type) => (AvroRead<T>)new AvroReaderCompiler().Compile(writer, type);

    private Delegate Compile(AvroType writer, ClrType type) =>
        Expression.Lambda(typeof(AvroRead<>).MakeGenericType(type.Declared), Read(writer, type), _data).Compile();

    /// <returns>An expression of the declared type, which may be a nullable value type.</returns>
    private Expression Read(AvroType writer, ClrType type)
    {
        switch (writer.Kind)
        {
            case AvroKind.Union:
                return ReadUnion(writer, type);
            case AvroKind.Null:
                if (!type.IsNullable)
                {
                    throw Mismatch(writer, type);
                }

                return Expression.Block(Call(nameof(AvroDecoder.ReadNull)), Expression.Default(type.Declared));
            case AvroKind.Record when type.Kind == ClrKind.Record:
                return Declare(ReadRecord(writer, type.Type), type);
            case AvroKind.Array when type.Kind == ClrKind.List:
                return ReadItems(
                    type.Type.IsArray ? nameof(CompiledAvroHelpers.ReadArray)
                        : type.Type.IsAssignableFrom(typeof(List<>).MakeGenericType(type.Item!.Declared)) ? nameof(CompiledAvroHelpers.ReadList)
                        : nameof(CompiledAvroHelpers.ReadSet),
                    writer, type);
            case AvroKind.Map when type.Kind == ClrKind.Map:
                return ReadItems(nameof(CompiledAvroHelpers.ReadMap), writer, type);
            case AvroKind.Enum when type.Kind == ClrKind.Enum || type.Type == typeof(string):
                return Declare(ReadSymbol(writer, type.Type), type);
            default:
                return Declare(
                    type.Kind is ClrKind.Value or ClrKind.Enum ? Convert(writer, type) ?? throw Mismatch(writer, type) : throw Mismatch(writer, type),
                    type);
        }
    }

    private Expression ReadUnion(AvroType writer, ClrType type)
    {
        // A branch that does not fit the .NET type is an error only when the data uses that branch.
        var branches = writer.Parts
            .Select(branch => TryRead(branch, type, out var read) is { } problem ? Fail(type.Declared, problem) : read!).ToList();
        return Expression.Switch(
            type.Declared,
            Call(nameof(AvroDecoder.ReadBranch), Expression.Constant(branches.Count)),
            Fail(type.Declared, "The data has an index here that no branch of the union has."),
            comparison: null,
            branches.Select((read, i) => Expression.SwitchCase(read, Expression.Constant(i))));
    }

    /// <returns>The reason why the data cannot be read as the type; null if it can.</returns>
    private string? TryRead(AvroType writer, ClrType type, out Expression? read)
    {
        try
        {
            read = Read(writer, type);
            return null;
        }
        catch (InvalidSchemaException e)
        {
            read = null;
            return e.Message;
        }
    }

    private MethodCallExpression ReadRecord(AvroType writer, Type type)
    {
        if (_mismatches.TryGetValue((writer, type), out var known))
        {
            throw new InvalidSchemaException(known);
        }

        if (!_records.TryGetValue((writer, type), out var reader))
        {
            CompiledAvroHelpers.CheckDepth();
            // Register the reader before its members are compiled, because the type may be recursive.
            _records[(writer, type)] = reader = Activator.CreateInstance(typeof(AvroRecordReader<>).MakeGenericType(type))!;
            try
            {
                SetBody(ReadFields(writer, ClrTypes.RecordOf(type)));
            }
            catch (InvalidSchemaException e)
            {
                // A member that compiled successfully may already refer to this reader, so the reader needs a body that fails.
                _mismatches[(writer, type)] = e.Message;
                SetBody(Fail(type, e.Message));
                throw;
            }
        }

        return Expression.Call(Expression.Constant(reader), nameof(AvroRecordReader<>.Read), null, _data);

        void SetBody(Expression body) => reader.GetType().GetProperty(nameof(AvroRecordReader<>.Body))!.SetValue(
            reader, Expression.Lambda(typeof(AvroRead<>).MakeGenericType(type), body, _data).Compile());
    }

    private BlockExpression ReadFields(AvroType writer, ClrRecord record)
    {
        var variables = new Dictionary<ClrMember, ParameterExpression>();
        var steps = new List<Expression>();
        if (writer.Fields.Count == 0)
        {
            steps.Add(Call(nameof(AvroDecoder.ReadNull)));
        }

        foreach (var field in writer.Fields)
        {
            if (record.Find(field.Name, []) is { } member && !variables.ContainsKey(member))
            {
                var variable = variables[member] = Expression.Variable(member.Type.Declared, member.Name);
                steps.Add(Expression.Assign(variable, TryRead(field.Type, member.Type, out var read) is { } problem
                    ? throw new InvalidSchemaException(
                        $"The field '{field.Name}' of '{writer.BranchName}' does not fit {record.Type.Name}.{member.Property.Name}: {problem}")
                    : read!));
            }
            else
            {
                steps.Add(Expression.Call(
                    typeof(CompiledAvroHelpers), nameof(CompiledAvroHelpers.Skip), null, _data,
                    Expression.Constant(AvroSkipper.Of(field.Type, _skippers))));
            }
        }

        var declared = ClrTypes.DeclaredSchemaOf(record.Type)?.Type;
        foreach (var member in record.Members.Where(member => !variables.ContainsKey(member)))
        {
            var variable = variables[member] = Expression.Variable(member.Type.Declared, member.Name);
            steps.Add(Expression.Assign(variable, DefaultOf(record, member, declared?.FieldsByName.GetValueOrDefault(member.Name))));
        }

        var arguments = record.Constructor?.GetParameters()
            .Select(parameter => variables[record.Members.First(member => member.Parameter == parameter)]).ToList() ?? [];
        var made = record.Constructor is null ? Expression.New(record.Type) : Expression.New(record.Constructor, arguments);
        steps.Add(Expression.MemberInit(
            made, record.Members.Where(member => member.Parameter is null).Select(member => Expression.Bind(member.Property, variables[member]))));
        return Expression.Block(variables.Values, steps);
    }

    /// <param name="declared">The member's field in the schema that its type declares; null if there is none.</param>
    private Expression DefaultOf(ClrRecord record, ClrMember member, AvroField? declared)
    {
        var type = member.Type.Declared;
        if (declared?.Default is not null)
        {
            // Decoded for each record, so that no two records share a list.
            return Expression.Call(
                typeof(CompiledAvroHelpers), nameof(CompiledAvroHelpers.ReadDefault), [type],
                Expression.Constant(declared.DefaultData), Expression.Constant(Compile(declared.Type, member.Type)));
        }

        if (!member.HasDefault)
        {
            throw new InvalidSchemaException(
                $"The data has no field '{member.Name}' for {record.Type.Name}.{member.Property.Name}, which has no default: "
                + "let it be nullable, or give it a [DefaultValue].");
        }

        return member.Default is null ? Expression.Default(type) : Expression.Convert(Expression.Constant(member.Default), type);
    }

    private UnaryExpression ReadItems(string method, AvroType writer, ClrType type)
    {
        var item = type.Item!;
        return Expression.Convert(
            Expression.Call(typeof(CompiledAvroHelpers), method, [item.Declared], _data, Expression.Constant(Compile(writer.Parts[0], item))),
            type.Type);
    }

    private MethodCallExpression ReadSymbol(AvroType writer, Type type)
    {
        var values = Array.CreateInstance(type, writer.Symbols.Count);
        var isKnown = new bool[writer.Symbols.Count];
        var known = type == typeof(string) ? [.. writer.Symbols.Select(symbol => (symbol, (object)symbol))] : AvroTypeSchema.SymbolsOf(type);
        var byName = known.DistinctBy(symbol => symbol.Name).ToDictionary();
        var fallback = ClrTypes.DeclaredSchemaOf(type)?.Type.DefaultSymbol is { } name ? byName.GetValueOrDefault(name) : null;
        foreach (var (index, symbol) in writer.Symbols.Index())
        {
            if ((byName.GetValueOrDefault(symbol) ?? fallback) is { } value)
            {
                values.SetValue(value, index);
                isKnown[index] = true;
            }
        }

        return Expression.Call(
            typeof(CompiledAvroHelpers), nameof(CompiledAvroHelpers.ReadSymbol), [type],
            _data, Expression.Constant(values), Expression.Constant(isKnown), Expression.Constant(writer));
    }

    /// <returns>Null if the primitive value cannot be converted to the type.</returns>
    private Expression? Convert(AvroType writer, ClrType type)
    {
        var value = ReadPrimitive(writer);
        var to = type.Type;
        if (value is null || value.Type == to)
        {
            return value;
        }

        if (to == typeof(decimal))
        {
            // The default scale says nothing about a member, and would turn 9.5 into 9.50000000000000.
            return AvroLogical.DigitsOf(writer) is { } digits
                ? Values(
                    nameof(CompiledAvroHelpers.DecimalOf), value, Expression.Constant(digits.Scale),
                    Expression.Constant(digits != ClrType.DefaultDigits))
                : null;
        }

        if (to == typeof(Guid))
        {
            return AvroLogical.IsGuid(writer) ? Values(nameof(CompiledAvroHelpers.GuidOf), value) : null;
        }

        if (to == typeof(DateOnly))
        {
            return AvroLogical.IsDate(writer) ? Values(nameof(CompiledAvroHelpers.DateOf), value) : null;
        }

        var timeOf = to == typeof(DateTime) ? nameof(CompiledAvroHelpers.TimeOf)
            : to == typeof(DateTimeOffset) ? nameof(CompiledAvroHelpers.OffsetTimeOf)
            : to == typeof(TimeOnly) ? nameof(CompiledAvroHelpers.TimeOfDayOf) : to == typeof(TimeSpan) ? nameof(CompiledAvroHelpers.SpanOf) : null;
        if (timeOf is not null)
        {
            return AvroLogical.UnitOf(writer, isTimeOfDay: to == typeof(TimeOnly) || to == typeof(TimeSpan)) is { } unit
                ? Values(timeOf, Expression.Convert(value, typeof(long)), Expression.Constant(unit)) : null;
        }

        return writer.Kind switch
        {
            AvroKind.Int or AvroKind.Long when to.IsEnum || (to.IsPrimitive && to != typeof(bool) && to != typeof(char)) =>
                Expression.ConvertChecked(value, to),
            AvroKind.Float when to == typeof(double) => Expression.Convert(value, to),
            AvroKind.Bytes when to == typeof(string) => Values(nameof(CompiledAvroHelpers.TextOf), value),
            AvroKind.String when to == typeof(byte[]) =>
                Expression.Call(typeof(CompiledAvroHelpers), nameof(CompiledAvroHelpers.ReadBytes), null, _data),
            _ => null,
        };
    }

    private MethodCallExpression? ReadPrimitive(AvroType writer) => writer.Kind switch
    {
        AvroKind.Boolean => Call(nameof(AvroDecoder.ReadBoolean)),
        AvroKind.Int => Call(nameof(AvroDecoder.ReadInt)),
        AvroKind.Long => Call(nameof(AvroDecoder.ReadLong)),
        AvroKind.Float => Call(nameof(AvroDecoder.ReadFloat)),
        AvroKind.Double => Call(nameof(AvroDecoder.ReadDouble)),
        AvroKind.String => Expression.Call(typeof(CompiledAvroHelpers), nameof(CompiledAvroHelpers.ReadString), null, _data),
        AvroKind.Bytes => Expression.Call(typeof(CompiledAvroHelpers), nameof(CompiledAvroHelpers.ReadBytes), null, _data),
        AvroKind.Fixed =>
            Expression.Call(typeof(CompiledAvroHelpers), nameof(CompiledAvroHelpers.ReadFixed), null, _data, Expression.Constant(writer.Size)),
        _ => null,
    };

    private MethodCallExpression Call(string method, params Expression[] arguments) =>
        Expression.Call(_data, typeof(AvroDecoder).GetMethod(method, BindingFlags.Public | BindingFlags.Instance)!, arguments);

    private static MethodCallExpression Values(string method, params Expression[] arguments) =>
        Expression.Call(typeof(CompiledAvroHelpers), method, null, arguments);

    private static MethodCallExpression Fail(Type type, string problem) =>
        Expression.Call(typeof(CompiledAvroHelpers), nameof(CompiledAvroHelpers.Fail), [type], Expression.Constant(problem));

    private static Expression Declare(Expression value, ClrType type) =>
        value.Type == type.Declared ? value : Expression.Convert(value, type.Declared);

    private static InvalidSchemaException Mismatch(AvroType writer, ClrType type) => new(writer.Kind == AvroKind.Null
        ? $"The data has null, and {type} is not nullable."
        : $"Data of the type '{writer.BranchName}'{(writer.Properties.GetValueOrDefault("logicalType") is { } logical ? $" ({logical.Text})" : "")} "
            + $"cannot be read as {type}.");
}
