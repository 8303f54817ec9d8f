using System.Linq.Expressions;
using System.Reflection;

namespace Milena.Schemas.Serdes;

/// <summary>
/// Compiles code that reads data of one schema as a .NET type, so that reading a record needs no reflection.
/// </summary>
/// <remarks>
/// Follows Avro's schema resolution, with the .NET type in place of the reader's schema. It is more lenient if no data
/// is lost: record names are not compared, field names are compared ignoring case, and a long may be read as an int if
/// it fits.
/// </remarks>
internal sealed class AvroReaderCompiler
{
    private readonly Dictionary<(AvroType, Type), object> _recordReaders = [];
    private readonly Dictionary<(AvroType, Type), string> _mismatches = [];
    private readonly Dictionary<AvroType, AvroSkipper> _skippers = [];
    private readonly ParameterExpression _decoderParameter = Expression.Parameter(
        typeof(AvroDecoder).MakeByRefType(), "data");

    /// <exception cref="InvalidSchemaException">No data of the schema can be read as the type.</exception>
    public static AvroRead<T> Compile<T>(AvroType writer, ClrType type) =>
        (AvroRead<T>)new AvroReaderCompiler().Compile(writer, type);

    private Delegate Compile(AvroType writer, ClrType type) =>
        Expression.Lambda(
            typeof(AvroRead<>).MakeGenericType(type.Declared), BuildValueRead(writer, type), _decoderParameter)
            .Compile();

    /// <returns>An expression of the declared type, which may be a nullable value type.</returns>
    private Expression BuildValueRead(AvroType writer, ClrType type)
    {
        switch (writer.Kind)
        {
            case AvroKind.Union:
                return BuildUnionRead(writer, type);
            case AvroKind.Null:
                if (!type.IsNullable)
                {
                    throw CreateMismatchError(writer, type);
                }

                return Expression.Block(CallDecoder(nameof(AvroDecoder.ReadNull)), Expression.Default(type.Declared));
            case AvroKind.Record when type.Kind == ClrKind.Record:
                return ConvertToDeclaredType(BuildRecordRead(writer, type.Type), type);
            case AvroKind.Array when type.Kind == ClrKind.List:
                return BuildCollectionRead(GetCollectionReaderName(type), writer, type);
            case AvroKind.Map when type.Kind == ClrKind.Map:
                return BuildCollectionRead(nameof(CompiledAvroHelpers.ReadMap), writer, type);
            case AvroKind.Enum when type.Kind == ClrKind.Enum || type.Type == typeof(string):
                return ConvertToDeclaredType(BuildEnumRead(writer, type.Type), type);
            default:
                if (type.Kind is not (ClrKind.Value or ClrKind.Enum))
                {
                    throw CreateMismatchError(writer, type);
                }

                var value = BuildConvertingRead(writer, type) ?? throw CreateMismatchError(writer, type);
                return ConvertToDeclaredType(value, type);
        }
    }

    private static string GetCollectionReaderName(ClrType type)
    {
        if (type.Type.IsArray)
        {
            return nameof(CompiledAvroHelpers.ReadArray);
        }

        var acceptsList = type.Type.IsAssignableFrom(typeof(List<>).MakeGenericType(type.Item!.Declared));
        return acceptsList ? nameof(CompiledAvroHelpers.ReadList) : nameof(CompiledAvroHelpers.ReadSet);
    }

    private Expression BuildUnionRead(AvroType writer, ClrType type)
    {
        // A branch that does not fit the .NET type is an error only when the data uses that branch.
        var branches = new List<Expression>();
        foreach (var branch in writer.Parts)
        {
            var problem = BuildReadOrGetProblem(branch, type, out var branchRead);
            branches.Add(branchRead ?? BuildFailure(type.Declared, problem!));
        }

        return Expression.Switch(
            type.Declared,
            CallDecoder(nameof(AvroDecoder.ReadBranch), Expression.Constant(branches.Count)),
            BuildFailure(type.Declared, "The data has an index here that no branch of the union has."),
            comparison: null,
            branches.Select((read, i) => Expression.SwitchCase(read, Expression.Constant(i))));
    }

    /// <returns>The reason why the data cannot be read as the type; null if it can.</returns>
    private string? BuildReadOrGetProblem(AvroType writer, ClrType type, out Expression? read)
    {
        try
        {
            read = BuildValueRead(writer, type);
            return null;
        }
        catch (InvalidSchemaException e)
        {
            read = null;
            return e.Message;
        }
    }

    private MethodCallExpression BuildRecordRead(AvroType writer, Type type)
    {
        if (_mismatches.TryGetValue((writer, type), out var mismatch))
        {
            throw new InvalidSchemaException(mismatch);
        }

        if (!_recordReaders.TryGetValue((writer, type), out var reader))
        {
            CompiledAvroHelpers.CheckDepth();
            // Register the reader before its members are compiled, because the type may be recursive.
            reader = Activator.CreateInstance(typeof(AvroRecordReader<>).MakeGenericType(type))!;
            _recordReaders[(writer, type)] = reader;
            try
            {
                SetBody(BuildFieldReads(writer, ClrTypes.GetRecord(type)));
            }
            catch (InvalidSchemaException e)
            {
                // A member that compiled successfully may already refer to this reader, so the reader needs a body that
                // fails.
                _mismatches[(writer, type)] = e.Message;
                SetBody(BuildFailure(type, e.Message));
                throw;
            }
        }

        return Expression.Call(Expression.Constant(reader), nameof(AvroRecordReader<>.Read), null, _decoderParameter);

        void SetBody(Expression body)
        {
            var compiledBody = Expression.Lambda(typeof(AvroRead<>).MakeGenericType(type), body, _decoderParameter)
                .Compile();
            reader.GetType().GetProperty(nameof(AvroRecordReader<>.Body))!.SetValue(reader, compiledBody);
        }
    }

    private BlockExpression BuildFieldReads(AvroType writer, ClrRecord record)
    {
        var variables = new Dictionary<ClrMember, ParameterExpression>();
        var steps = new List<Expression>();
        if (writer.Fields.Count == 0)
        {
            steps.Add(CallDecoder(nameof(AvroDecoder.ReadNull)));
        }

        foreach (var field in writer.Fields)
        {
            if (record.FindMember(field.Name, []) is { } member && !variables.ContainsKey(member))
            {
                variables[member] = Expression.Variable(member.Type.Declared, member.Name);
                if (BuildReadOrGetProblem(field.Type, member.Type, out var read) is { } problem)
                {
                    throw new InvalidSchemaException(
                        $"The field '{field.Name}' of '{writer.BranchName}' does not fit {record.Type.Name}.{member.Property.Name}: {problem}");
                }

                steps.Add(Expression.Assign(variables[member], read!));
            }
            else
            {
                steps.Add(Expression.Call(
                    typeof(CompiledAvroHelpers), nameof(CompiledAvroHelpers.Skip), null, _decoderParameter,
                    Expression.Constant(AvroSkipper.Of(field.Type, _skippers))));
            }
        }

        var declared = ClrTypes.FindDeclaredSchema(record.Type)?.Type;
        foreach (var member in record.Members.Where(member => !variables.ContainsKey(member)))
        {
            variables[member] = Expression.Variable(member.Type.Declared, member.Name);
            var defaultValue = BuildDefaultValue(record, member, declared?.FieldsByName.GetValueOrDefault(member.Name));
            steps.Add(Expression.Assign(variables[member], defaultValue));
        }

        var propertyBindings = record.Members
            .Where(member => member.Parameter is null)
            .Select(member => Expression.Bind(member.Property, variables[member]));
        steps.Add(Expression.MemberInit(CallConstructor(record, variables), propertyBindings));
        return Expression.Block(variables.Values, steps);
    }

    private static NewExpression CallConstructor(ClrRecord record, Dictionary<ClrMember, ParameterExpression> variables)
    {
        if (record.Constructor is null)
        {
            return Expression.New(record.Type);
        }

        var arguments = record.Constructor.GetParameters()
            .Select(parameter => record.Members.First(member => member.Parameter?.Position == parameter.Position))
            .Select(member => variables[member])
            .ToList();
        return Expression.New(record.Constructor, arguments);
    }

    /// <param name="declared">The member's field in the schema that its type declares; null if there is none.</param>
    private Expression BuildDefaultValue(ClrRecord record, ClrMember member, AvroField? declared)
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

        if (member.Default is null)
        {
            return Expression.Default(type);
        }

        return Expression.Convert(Expression.Constant(member.Default), type);
    }

    private UnaryExpression BuildCollectionRead(string method, AvroType writer, ClrType type)
    {
        var item = type.Item!;
        return Expression.Convert(
            Expression.Call(
                typeof(CompiledAvroHelpers),
                method,
                [item.Declared],
                _decoderParameter,
                Expression.Constant(Compile(writer.Parts[0], item))),
            type.Type);
    }

    private MethodCallExpression BuildEnumRead(AvroType writer, Type type)
    {
        var values = Array.CreateInstance(type, writer.Symbols.Count);
        var isKnown = new bool[writer.Symbols.Count];
        var readerSymbols = type == typeof(string)
            ? [.. writer.Symbols.Select(symbol => (symbol, (object)symbol))]
            : AvroTypeSchema.GetEnumSymbols(type);
        var byName = readerSymbols.DistinctBy(symbol => symbol.Name).ToDictionary();
        var defaultSymbol = ClrTypes.FindDeclaredSchema(type)?.Type.DefaultSymbol;
        var fallback = defaultSymbol is null ? null : byName.GetValueOrDefault(defaultSymbol);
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
            _decoderParameter, Expression.Constant(values), Expression.Constant(isKnown), Expression.Constant(writer));
    }

    /// <returns>Null if the primitive value cannot be converted to the type.</returns>
    private Expression? BuildConvertingRead(AvroType writer, ClrType type)
    {
        var value = BuildPrimitiveRead(writer);
        var target = type.Type;
        if (value is null || value.Type == target)
        {
            return value;
        }

        if (target == typeof(decimal))
        {
            return ConvertToDecimal(writer, value);
        }

        if (target == typeof(Guid))
        {
            return AvroLogical.IsGuid(writer) ? CallHelper(nameof(CompiledAvroHelpers.GuidOf), value) : null;
        }

        if (target == typeof(DateOnly))
        {
            return AvroLogical.IsDate(writer) ? CallHelper(nameof(CompiledAvroHelpers.ToDateOnly), value) : null;
        }

        if (GetTimeConverterName(target) is { } converter)
        {
            var isTimeOfDay = target == typeof(TimeOnly) || target == typeof(TimeSpan);
            if (AvroLogical.GetTicksPerUnit(writer, isTimeOfDay) is not { } unit)
            {
                return null;
            }

            return CallHelper(converter, Expression.Convert(value, typeof(long)), Expression.Constant(unit));
        }

        var isNumeric = target.IsPrimitive && target != typeof(bool) && target != typeof(char);
        return writer.Kind switch
        {
            AvroKind.Int or AvroKind.Long when target.IsEnum || isNumeric => Expression.ConvertChecked(value, target),
            AvroKind.Float when target == typeof(double) => Expression.Convert(value, target),
            AvroKind.Bytes when target == typeof(string) => CallHelper(nameof(CompiledAvroHelpers.TextOf), value),
            AvroKind.String when target == typeof(byte[]) =>
                Expression.Call(
                    typeof(CompiledAvroHelpers), nameof(CompiledAvroHelpers.ReadBytes), null, _decoderParameter),
            _ => null,
        };
    }

    private static MethodCallExpression? ConvertToDecimal(AvroType writer, Expression bytes)
    {
        if (AvroLogical.GetPrecisionAndScale(writer) is not { } digits)
        {
            return null;
        }

        // Drop trailing zeros if the schema has the default precision and scale. That scale was not chosen for this
        // member, and would turn 9.5 into 9.50000000000000.
        var keepsZeros = Expression.Constant(digits != ClrType.DefaultDigits);
        return CallHelper(nameof(CompiledAvroHelpers.ToDecimal), bytes, Expression.Constant(digits.Scale), keepsZeros);
    }

    private static string? GetTimeConverterName(Type target)
    {
        if (target == typeof(DateTime))
        {
            return nameof(CompiledAvroHelpers.ToDateTime);
        }

        if (target == typeof(DateTimeOffset))
        {
            return nameof(CompiledAvroHelpers.ToDateTimeOffset);
        }

        if (target == typeof(TimeOnly))
        {
            return nameof(CompiledAvroHelpers.ToTimeOnly);
        }

        return target == typeof(TimeSpan) ? nameof(CompiledAvroHelpers.ToTimeSpan) : null;
    }

    private MethodCallExpression? BuildPrimitiveRead(AvroType writer) => writer.Kind switch
    {
        AvroKind.Boolean => CallDecoder(nameof(AvroDecoder.ReadBoolean)),
        AvroKind.Int => CallDecoder(nameof(AvroDecoder.ReadInt)),
        AvroKind.Long => CallDecoder(nameof(AvroDecoder.ReadLong)),
        AvroKind.Float => CallDecoder(nameof(AvroDecoder.ReadFloat)),
        AvroKind.Double => CallDecoder(nameof(AvroDecoder.ReadDouble)),
        AvroKind.String => CallHelper(nameof(CompiledAvroHelpers.ReadString), _decoderParameter),
        AvroKind.Bytes => CallHelper(nameof(CompiledAvroHelpers.ReadBytes), _decoderParameter),
        AvroKind.Fixed =>
            CallHelper(nameof(CompiledAvroHelpers.ReadFixed), _decoderParameter, Expression.Constant(writer.Size)),
        _ => null,
    };

    private MethodCallExpression CallDecoder(string method, params Expression[] arguments) =>
        Expression.Call(
            _decoderParameter,
            typeof(AvroDecoder).GetMethod(method, BindingFlags.Public | BindingFlags.Instance)!,
            arguments);

    private static MethodCallExpression CallHelper(string method, params Expression[] arguments) =>
        Expression.Call(typeof(CompiledAvroHelpers), method, typeArguments: null, arguments);

    private static MethodCallExpression BuildFailure(Type type, string problem) =>
        Expression.Call(
            typeof(CompiledAvroHelpers), nameof(CompiledAvroHelpers.Fail), [type], Expression.Constant(problem));

    private static Expression ConvertToDeclaredType(Expression value, ClrType type) =>
        value.Type == type.Declared ? value : Expression.Convert(value, type.Declared);

    private static InvalidSchemaException CreateMismatchError(AvroType writer, ClrType type)
    {
        if (writer.Kind == AvroKind.Null)
        {
            return new($"The data has null, and {type} is not nullable.");
        }

        var suffix = writer.Properties.GetValueOrDefault("logicalType") is { } logical ? $" ({logical.Text})" : "";
        return new($"Data of the type '{writer.BranchName}'{suffix} cannot be read as {type}.");
    }
}
