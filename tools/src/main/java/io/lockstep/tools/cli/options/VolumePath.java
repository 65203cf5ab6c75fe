package io.lockstep.tools.cli.options;

import com.google.protobuf.ByteString;
import io.lockstep.wire.NameText;
import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** {@code VOLUME[/DIR]}, with the escapes of {@link NameText}. Immutable. */
public record VolumePath(String volume, List<ByteString> names) {
  /** Converts the text for picocli. */
  public static final class Converter implements ITypeConverter<VolumePath> {
    @Override
    public VolumePath convert(String text) {
      List<String> parts = List.of(text.split("/", -1));
      if (List.of("", ".", "~").contains(parts.getFirst()) || parts.contains("..")) {
        throw new TypeConversionException(
            "\"%s\": expected the name of a volume and a path from its root, like photos/2026; lockstep volume list shows the volumes"
                .formatted(text));
      }
      return new VolumePath(
          new VolumeName.Converter().convert(parts.getFirst()).text(),
          parts.stream()
              .skip(1)
              .filter(name -> !name.isEmpty() && !name.equals("."))
              .map(NameText::parse)
              .toList());
    }
  }

  public VolumePath child(ByteString name) {
    return new VolumePath(volume, Stream.concat(names.stream(), Stream.of(name)).toList());
  }

  /** Safe to show. The converter reads it back. */
  public String text() {
    return NameText.path(volume, names);
  }
}
